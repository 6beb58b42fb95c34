package pki

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newDir(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "ca")
	must(t, Init(dir))
	return dir
}

func leaf(t *testing.T, cert, key string) *x509.Certificate {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(cert, key)
	must(t, err)
	if info, _ := os.Stat(key); info.Mode().Perm() != 0o600 {
		t.Errorf("%s has mode %v", key, info.Mode())
	}
	return pair.Leaf
}

// put replaces a file by the content of others.
func put(t *testing.T, to string, from ...string) {
	var all []byte
	for _, f := range from {
		raw, err := os.ReadFile(f)
		must(t, err)
		all = append(all, raw...)
	}
	must(t, os.WriteFile(to, all, 0o600))
}

func TestInitNeverOverwrites(t *testing.T) {
	dir := newDir(t)
	before := leaf(t, dir+"/ca.crt", dir+"/ca.key")
	leaf(t, dir+"/peer-ca.crt", dir+"/peer-ca.key")
	if err := Init(dir); !errors.Is(err, fs.ErrExist) || !before.Equal(leaf(t, dir+"/ca.crt", dir+"/ca.key")) {
		t.Errorf("a second init: %v", err)
	}
}

func TestIssuedCertificatesAreNoPeers(t *testing.T) {
	dir, out := newDir(t), t.TempDir()
	put(t, dir+"/ca.crt", dir+"/ca.crt", dir+"/ca.key") // a key in the bundle is not handed out
	for _, role := range []Role{Client, Viewer, Operator} {
		must(t, Issue(dir, out, "ann", role, time.Hour))
		f := Issued(out)
		c := leaf(t, f.Cert, f.Key)
		bundle, _ := os.ReadFile(f.CA)
		if got := (Policy{Dir: dir}).RoleOf([]*x509.Certificate{c}, nil); got != role || !trusts(bundle, c) || strings.Contains(string(bundle), "KEY") {
			t.Errorf("%s: role %s, bundle %s", role, got, bundle)
		}
		if TrustedAsPeer(dir, c) {
			t.Errorf("the peer port trusts a %s", role)
		}
	}
	if err := Issue(dir, dir, "ann", Client, time.Hour); err == nil {
		t.Error("a certificate was written beside the CA's key")
	}
}

func TestCheck(t *testing.T) {
	dir, other, out := newDir(t), newDir(t), t.TempDir()
	must(t, Check(dir))
	must(t, Issue(dir, out, "ann", Client, time.Hour))
	put(t, dir+"/peer-ca.key", other+"/peer-ca.key")
	put(t, other+"/ca.crt", out+"/tls.crt")
	put(t, other+"/ca.key", out+"/tls.key")
	for dir, want := range map[string]string{dir: "peer-ca.key is not the key of any certificate", other: `"ann" is not a CA`, out: "quorate tls init"} {
		if err := Check(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestRenew(t *testing.T) {
	dir, next, now := newDir(t), newDir(t), time.Now()
	n := Node{Dir: dir, Out: NodeDir(t.TempDir()), Name: "a", Hosts: []string{"10.0.0.1", "a.example"}}
	for _, step := range []struct {
		name    string
		do      func()
		later   time.Duration
		mayMove bool
		written int
	}{
		{"at first", func() {}, 0, false, 2},
		{"an hour later", func() {}, time.Hour, true, 0},
		{"another address", func() { n.Hosts[0] = "10.0.0.2" }, 0, false, 2},
		{"a lost file", func() { os.Remove(n.PeerFiles().Cert) }, 0, false, 1},
		{"a second CA is trusted", func() { put(t, dir+"/ca.crt", next+"/ca.crt", dir+"/ca.crt") }, 0, true, 0},
		{"its key, too early", func() { put(t, dir+"/ca.key", next+"/ca.key") }, 0, false, 0},
		{"its key", func() {}, 0, true, 1},
		{"a day later", func() {}, 25 * time.Hour, false, 2},
		{"the clock was put back", func() {}, 0, false, 2},
	} {
		step.do()
		if written, err := n.Renew(now.Add(step.later), func(bool) bool { return step.mayMove }); err != nil || len(written) != step.written {
			t.Errorf("%s: wrote %v, %v; want %d files", step.name, written, err, step.written)
		}
	}
	for _, host := range n.Hosts {
		must(t, errors.Join(n.Files().Refused(host), n.PeerFiles().Refused(host)))
	}
	if c := leaf(t, n.Files().Cert, n.Files().Key); c.CheckSignatureFrom(leaf(t, next+"/ca.crt", next+"/ca.key")) != nil {
		t.Error("the new CA has not signed the certificate")
	}
}

// Running members reject the new key's certificates, and the old key is gone, so the
// present certificate is the only one that works.
func TestRenewalWaitsForTheNewKey(t *testing.T) {
	dir, next, now := newDir(t), newDir(t), time.Now()
	n := Node{Dir: dir, Out: NodeDir(t.TempDir()), Name: "a", Hosts: []string{"10.0.0.1"}}
	_, err := n.Renew(now, nil)
	must(t, err)
	put(t, dir+"/peer-ca.crt", next+"/peer-ca.crt")
	put(t, dir+"/peer-ca.key", next+"/peer-ca.key")
	n.Hosts = append(n.Hosts, "10.0.0.2")
	for _, hours := range []time.Duration{0, 25, 143, 145} {
		written, err := n.Renew(now.Add(hours*time.Hour), func(bool) bool { return false })
		if moved := slices.Contains(written, n.PeerFiles().Cert); err != nil || moved != (hours == 145) {
			t.Errorf("after %d hours: wrote %v, %v; want a new peer certificate only on its last day", hours, written, err)
		}
	}
}

// TestRolesOfOtherCertificates: those that quorate has not issued.
func TestRolesOfOtherCertificates(t *testing.T) {
	dir, shared := newDir(t), newDir(t)
	put(t, shared+"/peer-ca.crt", shared+"/ca.crt")
	named := Policy{Operators: []string{"ann"}}
	for _, c := range []struct {
		policy           Policy
		name, host, unit string
		want             Role
	}{
		{Policy{}, "app", "", "", Viewer},
		{Policy{}, "node", "*.example", "", Member},
		{Policy{Members: []string{"node"}}, "node", "", "", Member},
		{Policy{NoViewers: true}, "app", "", "", Client},
		{Policy{}, "app", "", "quorate:viewer", Viewer},
		{named, "ann", "", "", Operator},
		{named, "ann", "", "quorate:client", Client},
		{named, "app", "app.example", "", Viewer},
		{named, "node", "b.example", "", Member},
		{Policy{Dir: dir}, "app", "b.example", "", Client},
		{Policy{Dir: shared}, "node", "b.example", "", Member},
	} {
		ca := c.policy.Dir
		if ca == "" {
			ca = dir
		}
		a, err := load(ca, mainCA)
		must(t, err)
		cert, key, err := a.sign(&x509.Certificate{Subject: pkix.Name{CommonName: c.name, OrganizationalUnit: strings.Fields(c.unit)}, DNSNames: strings.Fields(c.host)}, time.Now(), time.Hour)
		must(t, err)
		pair, err := tls.X509KeyPair(cert, key)
		must(t, err)
		if got := c.policy.RoleOf([]*x509.Certificate{pair.Leaf}, func() []string { return []string{"a.example", "b.example"} }); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
