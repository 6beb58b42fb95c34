package etcd

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"strings"
	"testing"
)

func TestConvertingSettings(t *testing.T) {
	files := TLSFiles{Cert: "c", Key: "k"}
	c := Config{AdvertiseHost: "10.0.0.1", ClientPort: 2379, PeerPort: 2380, Client: files, Peer: files, Convert: true, PlainPeers: true}
	adopted := []string{"--listen-client-urls={scheme}://0.0.0.0:2379", "--listen-peer-urls={scheme}://{host}:7001"}
	wantStrings(t, "shown", Shown(c, adopted), []string{"--listen-client-urls=https://0.0.0.0:2379", "--listen-peer-urls=http://10.0.0.1:7001"})
	c.Carried, _ = parseExtra(Shown(c, adopted))
	all := Settings(Version{}, c, Start{})
	wantStrings(t, "addresses", []string{settingOf(all, "listen-client-urls"), settingOf(all, "listen-peer-urls")},
		[]string{"https://0.0.0.0:2379,http://0.0.0.0:2379", "http://10.0.0.1:2380,http://10.0.0.1:7001"})
	if got := PortsOf(all); got != (Ports{Both: true, PeerFiles: true}) {
		t.Errorf("ports: %+v", got)
	}
	old := Running{Settings: []Setting{{"advertise-client-urls", "http://10.0.0.1:2379"}, {"initial-advertise-peer-urls", "http://10.0.0.1:2380"}}}
	if c.PlainPeers = false; len(old.Adoption(c).Lost) > 0 {
		t.Errorf("a conversion is said to lose %v", old.Adoption(c).Lost)
	}
}

func TestServesBoth(t *testing.T) {
	for text, want := range map[string]bool{"3.4.23": false, "3.5.7": false, "3.5.8": true, "3.6.0": true} {
		if v, _ := ParseVersion(text); ServesBoth(v) != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}

func TestPeerCertificateChecks(t *testing.T) {
	cert := &x509.Certificate{Subject: pkix.Name{CommonName: "a"}, IPAddresses: []net.IP{net.IPv4(10, 0, 0, 1)}}
	for flags, allowed := range map[string]bool{"": true, "--peer-cert-allowed-cn=b,a": true, "--peer-cert-allowed-cn=b": false,
		"--peer-cert-allowed-hostname=10.0.0.1": true, "--peer-cert-allowed-hostname=b": false} {
		if err := AllowsPeer(cert, strings.Fields(flags), nil); (err == nil) != allowed {
			t.Errorf("%q: %v", flags, err)
		}
	}
	namesSource := func(flags ...string) error { return NamesSource(t.Context(), cert, "127.0.0.1:2380", flags, nil) }
	if err := namesSource(); err == nil || !strings.Contains(err.Error(), "connects from 127.0.0.1") {
		t.Errorf("another address: %v", err)
	}
	if err := namesSource("--peer-skip-client-san-verification"); err != nil {
		t.Errorf("etcd does not check: %v", err)
	}
	cert.DNSNames = []string{"localhost"}
	if err := namesSource(); err != nil {
		t.Errorf("a name of that address: %v", err)
	}
}
