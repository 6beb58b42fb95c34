package cli

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/quorate/quorate/internal/sys/pki"
)

func TestTLSCommands(t *testing.T) {
	dir := t.TempDir()
	file := writeFile(t, filepath.Join(dir, "config.yaml"), "tls-dir: "+dir+"/ca\n")
	for _, c := range []struct{ line, want string }{
		{"tls init D/ca", "created the CAs"},
		{"tls init D/ca", "never overwritten"},
		{"tls issue --config " + file + " --role viewer --out D/v -o json v", `"cert_file": "` + dir + `/v/tls.crt"`},
		{"tls issue --config= --role viewer --out D/v v", "keys: not given"},
		{"tls issue --tls-dir D/v --role viewer --out D/w v", "quorate tls init"},
		{"tls issue --tls-dir D/ca --role viewer --no-common-name --out D/v v", "no-common-name: needs --role client"},
		{"tls issue --tls-dir D/ca --role member --out D/v v", "must be one of"},
		{"tls issue --tls-dir D/ca --role client --out D/v --valid 0s v", "want 1m or more"},
		{"tls issue --tls-dir D/ca --role client --out D/v --valid 9000d v", "when its CA expires"},
		{"tls issue --tls-dir D/ca --role client --out D/v --endpoints a v", "endpoints: a: want HOST:PORT"},
		{"tls issue --tls-dir D/ca --role client --out D/v --endpoints http://a:2379 v", "a certificate needs TLS"},
		{"status --config= --agent 127.0.0.1:1 --tls-dir D/none", "quorate tls issue --out"},
	} {
		var out bytes.Buffer
		args := strings.Fields(c.line)
		for i, arg := range args {
			if rest, ok := strings.CutPrefix(arg, "D/"); ok {
				args[i] = filepath.Join(dir, rest)
			}
		}
		if err := dispatch(t.Context(), args, &out, &out); err != nil {
			out.WriteString(err.Error())
		}
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: %s", c.line, &out)
		}
	}
}

// TestIssuePrintsEtcdctl: the endpoints are those of a cluster that trusts the certificate. Package e2e runs the command.
func TestIssuePrintsEtcdctl(t *testing.T) {
	ca, other, out := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "my app")
	must(t, pki.Init(ca))
	must(t, pki.Init(other))
	const (
		peers = "peers: a=127.0.0.76,b=127.0.0.77\n"
		both  = "https://127.0.0.76:2379,https://127.0.0.77:2379"
	)
	secure := "tls-dir: " + ca + "\n"
	named := writeFile(t, filepath.Join(t.TempDir(), "cluster.yaml"), "tls-dir: /on/the/nodes\npeers: c=127.0.0.78\n")
	files := fmt.Sprintf(" --cacert='%[1]s/ca.crt' --cert='%[1]s/tls.crt' --key='%[1]s/tls.key'", out)
	for _, c := range []struct{ node, flags, want string }{
		{secure + peers, "", both + files},
		{secure + peers, "--tls-dir " + ca, both + files},
		{secure + peers, "--tls-dir " + ca + " --config " + named, "https://127.0.0.78:2379" + files},
		{secure + peers, "--endpoints lb:443", "lb:443" + files},
		{secure + peers, "--no-common-name", both + files + " --user=app"},
		{secure + "host: 127.0.0.77\nclient-port: 9\npeers: file:///none\n", "", "https://127.0.0.77:9" + files},
		{secure + peers, "--tls-dir " + other, "HOST:2379" + files},
		{secure + peers, "--config= --tls-dir " + ca, "HOST:2379" + files},
		{peers, "--tls-dir " + ca, "HOST:2379" + files},
	} {
		useSystemFile(t, c.node)
		args := append([]string{"tls", "issue", "--role", "client", "--out", out, "app"}, strings.Fields(c.flags)...)
		want := "quorate etcdctl --endpoints=" + c.want + " member list\n"
		said, _, err := quorate(args...)
		if err != nil || !strings.HasSuffix(said, want) || strings.Contains(said, "in place of HOST") != strings.HasPrefix(c.want, "HOST") {
			t.Errorf("%s, with\n%sgot %v, %swant %s", c.flags, c.node, err, said, want)
		}
		if result, said, err := quorate(append(args, "-o", "json")...); err != nil || !json.Valid([]byte(result)) || !strings.Contains(said, want) {
			t.Errorf("%s -o json: %v, %s%s", c.flags, err, result, said)
		}
	}
}

// TestPKCS12: the file holds the issued certificate, also after a renewal without the flag.
func TestPKCS12(t *testing.T) {
	ca, out := t.TempDir(), t.TempDir()
	must(t, pki.Init(ca))
	file, passwordFile := pki.PKCS12(out)
	issue := func(more ...string) string {
		t.Helper()
		said, errOut, err := quorate(append([]string{"tls", "issue", "--tls-dir", ca, "--role", "viewer", "--out", out, "ann"}, more...)...)
		must(t, err)
		return said + errOut
	}
	if said := issue(); strings.Contains(said, "p12") {
		t.Errorf("without --pkcs12: %s", said)
	}
	for _, flags := range [][]string{{"--pkcs12"}, {"-o", "json"}} {
		said := issue(flags...)
		packed, err := os.ReadFile(file)
		must(t, err)
		text, err := os.ReadFile(passwordFile)
		must(t, err)
		password := strings.TrimSpace(string(text))
		key, cert, err := pkcs12.Decode(packed, password)
		must(t, err)
		pair, err := tls.LoadX509KeyPair(pki.Issued(out).Cert, pki.Issued(out).Key)
		must(t, err)
		if !cert.Equal(pair.Leaf) || !pair.PrivateKey.(*ecdsa.PrivateKey).Equal(key) {
			t.Errorf("%v: the file holds another certificate or key", flags)
		}
		if !strings.Contains(said, passwordFile) || strings.Contains(said, password) {
			t.Errorf("%v: want the password's file and not the password: %s", flags, said)
		}
		for _, name := range []string{file, passwordFile} {
			if info, err := os.Stat(name); err != nil || info.Mode() != 0o600 {
				t.Errorf("%s: %v, %v", name, info, err)
			}
		}
	}
}
