package cli

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"google.golang.org/grpc/credentials"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// reach is how a command reaches a running etcd, with etcdctl's names.
type reach struct {
	Endpoints []string `default:"127.0.0.1:2379" placeholder:"HOST:PORT,…" help:"Client endpoints of the running cluster (default ${default})."`
	CACert    string   `key:"trusted-ca-file" name:"cacert" placeholder:"FILE" help:"PEM file of the cluster's CAs. It or --cert turns TLS on."`
	Cert      string   `key:"cert-file" placeholder:"FILE" help:"PEM client certificate."`
	Key       string   `key:"key-file" placeholder:"FILE" help:"PEM key of --cert."`
	TLSDir    string   `name:"tls-dir" placeholder:"DIR" help:"The agents' own --tls-dir, or a directory written by quorate tls issue. It overrides --cacert, --cert and --key."`
}

func (r reach) problems() []error {
	var all []error
	files := r.files()
	if (r.Cert == "") != (r.Key == "") {
		all = append(all, errors.New("cert: want --cert and --key"))
		files.Cert, files.Key = "", ""
	}
	if err := pki.CheckIssued(r.TLSDir); r.TLSDir != "" && err != nil {
		all, files = append(all, input.Field("tls-dir", err)), tlsfiles.Files{}
	}
	for _, p := range files.Validate("") {
		flag := map[string]string{"trusted-ca-file": "cacert", "cert-file": "cert", "key-file": "key"}[input.KeyOf(p)]
		all = append(all, input.Field(flag, errors.Unwrap(p)))
	}
	if len(r.Endpoints) == 0 || slices.Contains(r.Endpoints, "") {
		return append(all, errors.New("endpoints: want HOST:PORT of the running cluster"))
	}
	for _, e := range r.Endpoints {
		scheme, _, ok := strings.Cut(e, "://")
		_, port, err := net.SplitHostPort(hostPort(e))
		switch {
		case strings.Contains(e, "@"): // it may be a password
			all = append(all, errors.New("endpoints: want HOST:PORT, without a user"))
		case ok && scheme != "http" && scheme != "https" || err != nil || port == "":
			all = append(all, fmt.Errorf("endpoints: %s: want HOST:PORT", e))
		case ok && scheme == "http" && r.anySecure():
			all = append(all, fmt.Errorf("endpoints: %s: want https:// for all or for none", e))
		}
	}
	return all
}

func (r reach) files() tlsfiles.Files {
	if r.TLSDir != "" {
		return pki.Issued(r.TLSDir)
	}
	return tlsfiles.Files{Cert: r.Cert, Key: r.Key, CA: r.CACert}
}

func (r reach) etcdFiles() etcd.TLSFiles {
	f := r.files()
	return etcd.TLSFiles{Cert: f.Cert, Key: f.Key, CA: f.CA}
}

func (r reach) anySecure() bool {
	return slices.ContainsFunc(r.Endpoints, func(e string) bool { return strings.HasPrefix(e, "https://") })
}

// secure gives the credentials of connections by TLS; nil: they are plain text.
func (r reach) secure() credentials.TransportCredentials {
	if r.files().Empty() && !r.anySecure() {
		return nil
	}
	return r.etcdFiles().Credentials()
}

// passwordIn is what the file that --password-file names holds, if there is one.
func passwordIn(file string) (string, error) {
	secret, err := config.PasswordIn("password-file", file)
	if err != nil {
		return "", input.Bad(err)
	}
	return secret.Reveal(), nil
}
