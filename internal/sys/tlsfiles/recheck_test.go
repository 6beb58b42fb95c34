package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"
	"time"
)

func TestRecheck(t *testing.T) {
	ca := newCA(t, "ca")
	files := ca.files(t, leaf{name: "server"})
	files.ClientCertAuth = true
	opened := func(by *authority, left time.Duration) tls.ConnectionState {
		chain, err := certificates(by.issue(t, leaf{name: "client", use: x509.ExtKeyUsageClientAuth, end: time.Now().Add(left)}).cert)
		if err != nil {
			t.Fatal(err)
		}
		return tls.ConnectionState{PeerCertificates: chain}
	}
	server, valid := files.Server(), opened(ca.intermediate(t), time.Hour)
	if err := Recheck(server, valid); err != nil {
		t.Errorf("a valid chain: %v", err)
	}
	if Recheck(server, opened(ca, -time.Minute)) == nil {
		t.Error("an expired certificate passes")
	}
	if put(t, files.CA, nil); Recheck(server, valid) != nil {
		t.Error("a CA file that is being written cuts clients off")
	}
	if files.ClientCertAuth = false; Recheck(files.Server(), tls.ConnectionState{}) != nil {
		t.Error("a port that requires no certificate asks for one")
	}
	revoking := &tls.Config{VerifyConnection: func(tls.ConnectionState) error { return errors.New("revoked") }}
	if server.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return revoking, nil }; Recheck(server, valid) == nil {
		t.Error("a revoked certificate passes")
	}
}
