package builtin

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
)

// clientsCheck checks the role for a put. It has no etcd, so it would wait forever if it asked for the members.
func clientsCheck(t testing.TB, units ...string) func() {
	state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Subject: pkix.Name{CommonName: "app", OrganizationalUnit: units}}}}
	ctx := peer.NewContext(t.Context(), &peer.Peer{AuthInfo: credentials.TLSInfo{State: state}})
	ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(":authority", "a", "content-type", "application/grpc", "user-agent", "grpc-go", "client-api-version", "3.7"))
	g := new(gated)
	return func() {
		if err := g.authorizeRPC(ctx, "/etcdserverpb.KV/Put"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestClientsRoleAllocatesNothing(t *testing.T) {
	for _, units := range [][]string{nil, {"quorate:client"}} {
		if n := testing.AllocsPerRun(100, clientsCheck(t, units...)); n > 0 {
			t.Errorf("with the units %q: %v allocations a request", units, n)
		}
	}
}

func BenchmarkClientsRole(b *testing.B) {
	for check := clientsCheck(b, "quorate:client"); b.Loop(); {
		check()
	}
}
