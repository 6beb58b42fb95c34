//go:build integration

package fleet

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ssm"
	"go.etcd.io/etcd/client/pkg/v3/transport"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/deploy/stack/keys"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
	"github.com/quorate/quorate/internal/testutil/moto"
)

func (c *cloud) config(region string) aws.Config {
	cfg := moto.Config(c.endpoint)
	cfg.Region = region
	return cfg
}

// makeKeys does what `quorate aws deploy` does before a stack is made.
func (c *cloud) makeKeys(p stack.Params) {
	c.t.Helper()
	var places []keys.Place
	for _, region := range append([]string{c.region}, p.Regions...) {
		places = append(places, deploy.In(c.config(region)).Parameters(p.Keys, ""))
	}
	needs, err := p.KeyNeeds(nil, nil)
	must(c.t, err)
	set, err := keys.Find(c.t.Context(), places, needs)
	must(c.t, err)
	must(c.t, set.Complete(c.t.Context(), func(keys.Place, string) {}))
}

// keysBelow are the values of the parameters, by name.
func (c *cloud) keysBelow(path string) map[string]string {
	c.t.Helper()
	out, err := ssm.NewFromConfig(c.config(c.region)).GetParametersByPath(c.t.Context(),
		&ssm.GetParametersByPathInput{Path: &path, Recursive: aws.Bool(true), WithDecryption: aws.Bool(true)})
	must(c.t, err)
	found := map[string]string{}
	for _, p := range out.Parameters {
		found[*p.Name] = *p.Value
	}
	return found
}

// setting is a variable of the machine's setup.conf.
func (m *machine) setting(name string) string {
	if line := regexp.MustCompile(`(?m)^` + name + `='(.*)'$`).FindStringSubmatch(m.setup); line != nil {
		return line[1]
	}
	return ""
}

func (m *machine) hasTLS() bool { return m.setting("TLS_PATH") != "" }

// fetchKeys stands for certify.sh and keys.sh, whose AWS command line takes a second for each file.
// Packages stack and hosts test the scripts.
func (m *machine) fetchKeys() error {
	err := errors.Join(m.fetch(m.setting("TLS_PATH"), "tls", pki.CAFiles),
		m.fetch(m.setting("BACKUP_KEYS"), "backup", strings.Fields(cmp.Or(m.setting("BACKUP_FILES"), "identity sign.key"))))
	if err != nil || !m.hasTLS() {
		return err
	}
	return pki.Issue(filepath.Join(m.etc, "tls"), filepath.Dir(m.operator().Cert), "operator", pki.Operator, 24*time.Hour)
}

func (m *machine) fetch(path, dir string, names []string) error {
	if path == "" {
		return nil
	}
	dir = filepath.Join(m.etc, dir)
	found, err := deploy.In(m.cloud.config(m.region)).Parameters(path, "").Read(context.Background(), names...)
	err = errors.Join(err, os.MkdirAll(dir, 0o700))
	for _, name := range names {
		if found[name] == "" {
			return errors.Join(err, errors.New("no parameter "+path+"/"+name))
		}
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(found[name]+"\n"), 0o600))
	}
	return err
}

// operator is the test's certificate from this machine's CA. It outlives the machine.
func (m *machine) operator() tlsfiles.Files { return pki.Issued(m.dir + ".operator") }

// clientTLS is for a client of all the cluster's machines. It is nil without TLS.
func (m *machine) clientTLS() *tls.Config {
	if !m.hasTLS() {
		return nil
	}
	config, err := transport.TLSInfo{CertFile: m.operator().Cert, KeyFile: m.operator().Key, TrustedCAFile: m.operator().CA}.ClientConfig()
	must(m.t, err)
	return config
}
