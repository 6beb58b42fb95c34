package builtin

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/pki"
)

// ranks are the roles, each with the rights of those before it. The agent's port has a client below a viewer.
var ranks = []pki.Role{pki.Viewer, pki.Client, pki.Operator, pki.Member}

// authorize says why a certificate may not use an RPC or a path. A request without one has all rights:
// it comes from a port that requires none, or from the gateway, after authorizeHTTP.
func (g *gated) authorize(chain []*x509.Certificate, name string, proxied bool) error {
	if len(chain) == 0 {
		return nil
	}
	need := leastRole(name)
	if need == clientWithAuth {
		<-g.up
		if need = pki.Operator; g.etcd.Server.AuthStore().IsAuthEnabled() {
			need = pki.Client
		}
	}
	if need == pki.Operator && proxied {
		return fmt.Errorf("permission denied: the clients of quorate proxy have the role %s, and this request needs the role %s", pki.Client, need)
	}
	if role := g.roleFor(chain, need); slices.Index(ranks, role) < slices.Index(ranks, need) {
		return fmt.Errorf("permission denied: certificate %q has the role %s, and this request needs the role %s", chain[0].Subject.CommonName, role, need)
	}
	return nil
}

// roleFor counts a certificate without a role as a client's, unless the agent would take orders from it.
// The policy may read a file and verify a chain, so only a request that needs an operator asks it.
func (g *gated) roleFor(chain []*x509.Certificate, need pki.Role) pki.Role {
	if role, written := pki.RoleIn(chain[0]); written {
		return role
	}
	if need == pki.Operator && g.policy.RoleOf(chain, g.peerHosts).Includes(pki.Operator) {
		return pki.Operator
	}
	return pki.Client
}

// peerHosts are those of this node and of the members.
func (g *gated) peerHosts() (hosts []string) {
	<-g.up
	addresses := g.etcd.Server.Cfg.PeerURLs.StringSlice()
	for _, m := range g.etcd.Server.Cluster().Members() {
		addresses = append(addresses, m.PeerURLs...)
	}
	for _, address := range addresses {
		if u, err := url.Parse(address); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// authorizeHTTP takes a request from a TLS port.
func (g *gated) authorizeHTTP(r *http.Request) error {
	return g.authorize(r.TLS.PeerCertificates, r.URL.Path, r.Header.Get(cluster.ProxyHeader) != "")
}

func (g *gated) authorizeRPC(ctx context.Context, name string) error {
	p, _ := peer.FromContext(ctx) // a server always sets it
	secure, _ := p.AuthInfo.(credentials.TLSInfo)
	if err := g.authorize(secure.State.PeerCertificates, name, len(metadata.ValueFromIncomingContext(ctx, cluster.ProxyHeader)) > 0); err != nil {
		return status.Error(codes.PermissionDenied, err.Error())
	}
	return nil
}

// roleOptions make a gRPC server hold certificates to their roles.
func (g *gated) roleOptions() []grpc.ServerOption {
	unary := func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		name := info.FullMethod
		if alarm, ok := req.(*pb.AlarmRequest); ok && alarm.Action == pb.AlarmRequest_GET {
			name = listAlarms
		}
		if err := g.authorizeRPC(ctx, name); err != nil {
			return nil, err
		}
		return handle(ctx, req)
	}
	stream := func(server any, s grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		if err := g.authorizeRPC(s.Context(), info.FullMethod); err != nil {
			return err
		}
		return handle(server, s)
	}
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(unary), grpc.ChainStreamInterceptor(stream)}
}
