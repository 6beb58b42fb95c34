package locate

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"

	"go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestIsServer(t *testing.T) {
	for line, want := range map[string]bool{
		"etcd": true, "/usr/local/bin/etcd --name a": true, "etcd-v3.5.9 --config-file=x": true, "quorate etcd --name a": true,
		"": false, "etcdctl --endpoints x": false, "etcd grpc-proxy start": false, "etcd --version": false, "etcd-operator": false, "sudo etcd": false,
	} {
		if isServer(strings.Fields(line)) != want {
			t.Errorf("%q: want %t", line, want)
		}
	}
}

func TestChoose(t *testing.T) {
	two := []process{{dataDir: "/a"}, {dataDir: "/b", managed: true}}
	for _, c := range []struct {
		all   []process
		given Given
		dir   string
		err   error
	}{
		{two[:1], Given{}, "/a", nil},
		{two[:1], Given{LastDataDir: "/before"}, "/a", nil},
		{two, Given{}, "", ErrSeveral},
		{two, Given{LastDataDir: "/a"}, "/a", nil},
		{two, Given{DataDir: "/embedded", LastDataDir: "/a"}, "", nil},
		{two, Given{DataDir: "/b"}, "/b", ErrManaged},
		{[]process{{unread: os.ErrPermission}}, Given{}, "", os.ErrPermission},
	} {
		if p, err := choose(c.all, c.given); p.dataDir != c.dir || !errors.Is(err, c.err) {
			t.Errorf("%+v: got %q, %v", c, p.dataDir, err)
		}
	}
}

// TestReadMembers covers an inline bucket, a leaf page and a branch page, while bbolt holds its lock.
func TestReadMembers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
	must(t, err)
	defer db.Close()
	for n := 1; n <= 40; n++ {
		must(t, db.Update(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte("members"))
			must(t, err)
			return b.Put(fmt.Appendf(nil, "%02d", n), fmt.Appendf(nil, `{"id":%d,"name":"%0200d","clientURLs":["http://m"]}`, n, n))
		}))
		if got, err := readMembers(path); err != nil || len(got) != n || int(got[n-1].ID) != n || got[0].ClientURLs[0] != "http://m" {
			t.Fatalf("%d members: got %v, %v", n, got, err)
		}
	}
	whole, err := os.ReadFile(path)
	must(t, err)
	for _, damaged := range [][]byte{nil, whole[:100], whole[:2*os.Getpagesize()], []byte(strings.Repeat("\xff", 1<<16))} {
		must(t, os.WriteFile(path+".bad", damaged, 0o600))
		if got, err := readMembers(path + ".bad"); err == nil {
			t.Errorf("%d bytes: got %v", len(damaged), got)
		}
	}
}

func TestPortRequiresWhatEtcdDoes(t *testing.T) {
	given := tlsfiles.Files{Cert: "/given.crt", CA: "/wider-ca.crt"}
	mutual := process{Running: etcd.Running{Settings: []etcd.Setting{{Flag: "cert-file", Value: "/s.crt"}, {Flag: "trusted-ca-file", Value: "/ca.crt"}}}}
	if s := mutual.tls(given, "").Server; !s.ClientCertAuth || s.CA != "/ca.crt" {
		t.Errorf("beside an etcd with a CA: %+v", s)
	}
	if s := (process{}).tls(given, "").Server; !s.ClientCertAuth {
		t.Errorf("beside an etcd with unknown settings: %+v", s)
	}

	_, key, err := ed25519.GenerateKey(nil)
	must(t, err)
	revoked := &x509.RevocationList{Number: big.NewInt(1), RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(2), RevocationTime: time.Now()}}}
	list, err := x509.CreateRevocationList(nil, revoked, &x509.Certificate{KeyUsage: x509.KeyUsageCRLSign, SubjectKeyId: []byte{1}}, key)
	must(t, err)
	rules := TLS{CRL: filepath.Join(t.TempDir(), "crl"), AllowedHosts: "x,app", OnlyTLS13: true}
	must(t, os.WriteFile(rules.CRL, list, 0o600))
	for _, c := range []struct {
		serial     int64
		version    uint16
		name, want string
	}{{1, tls.VersionTLS13, "app", "<nil>"}, {2, tls.VersionTLS13, "app", "revoked"}, {1, tls.VersionTLS13, "other", "names"}, {1, tls.VersionTLS12, "app", "1.3"}} {
		err := rules.admit(tls.ConnectionState{Version: c.version, PeerCertificates: []*x509.Certificate{{SerialNumber: big.NewInt(c.serial), DNSNames: []string{c.name}}}})
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestIsUnused(t *testing.T) {
	dir := t.TempDir()
	if IsUnused(dir) {
		t.Error("a directory without a WAL is called unused")
	}
	held, err := fileutil.TryLockFile(filepath.Join(dir, "0-0.wal"), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if IsUnused(dir) {
		t.Error("etcd's lock is not seen")
	}
	if held.Close(); !IsUnused(dir) {
		t.Error("a stopped etcd's WAL is taken to be in use")
	}
}

func TestContinues(t *testing.T) {
	last := Etcd{Name: "default", Endpoint: "http://a:1", DataDir: "/a"}
	if (Etcd{Name: "default", Endpoint: "http://a:2", DataDir: "/b"}).Continues(last) {
		t.Error("a neighbour takes the place of an etcd that is down")
	}
	if !(Etcd{Endpoint: "http://a:1", DataDir: "/restored"}).Continues(last) {
		t.Error("a restore into another directory is not followed")
	}
}
