package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"go.etcd.io/etcd/client/pkg/v3/srv"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// This file finds out whether the endpoints that a user gives to etcdctl belong to this node's cluster.

// serverKind is what answers at an endpoint. Of several endpoints, the highest kind counts.
type serverKind int

const (
	serverUnresponsive serverKind = iota
	serverMember                  // the node's CA signed its certificate, which names a node of the cluster
	serverSameCA                  // as a member of another cluster with the same keys
	serverOtherCA
	serverPlain // its URL asks for no TLS
)

type server struct {
	kind serverKind
	why  error // a server with TLS is not a member
}

// serverBehind examines the chosen endpoints. given has no setting that only repeats a default.
func serverBehind(ctx context.Context, node config.Config, given givenFlags) server {
	endpoints := strings.Split(given["endpoints"].value, ",")
	if given.has("discovery-srv") {
		if found, err := srv.GetClient("etcd-client", given["discovery-srv"].value, given["discovery-srv-name"].value); err == nil {
			endpoints = found.Endpoints
		}
	}
	isNode := nodeHosts(ctx, node)
	all := async.Map(endpoints, func(endpoint string) server {
		host, port, err := net.SplitHostPort(hostPort(endpoint))
		isVerified := !given.has("cacert", "insecure-skip-tls-verify") // by etcdctl, against the node's CA
		switch scheme, _, _ := strings.Cut(strings.ToLower(endpoint), ":"); {
		case scheme == "http", scheme == "unix", scheme == "unixs", err != nil:
			return server{kind: serverPlain}
		case isVerified && port == strconv.Itoa(node.ClientPort) && isNode(func(h string) bool { return h == host }):
			return server{kind: serverMember}
		}
		return handshake(ctx, node.Files(), net.JoinHostPort(host, port), isNode)
	})
	return slices.MaxFunc(all, func(a, b server) int { return cmp.Compare(a.kind, b.kind) })
}

// nodeHosts returns a function that reports whether the host of one of the cluster's nodes matches.
// It asks the node's agent, and then the discovery provider, only if it must: either may be down.
func nodeHosts(ctx context.Context, node config.Config) func(matches func(host string) bool) bool {
	ofAgent := sync.OnceValue(func() []string {
		agent := targetOf(node, node.Host, discoveryLimit)
		s, _ := fetch(ctx, agent, (*control.Client).Status)
		return slice.Map(s.Nodes, control.Node.Address)
	})
	discovered := sync.OnceValue(func() []string {
		return slice.Map(livePeers(ctx, node), func(p cluster.Peer) string { return p.Host })
	})
	return func(matches func(string) bool) bool {
		return matches(node.Host) || slices.ContainsFunc(ofAgent(), matches) || slices.ContainsFunc(discovered(), matches)
	}
}

// handshake ends before it presents the node's certificate, unless the server is a member.
func handshake(ctx context.Context, files tlsfiles.Files, address string, isNode func(func(string) bool) bool) server {
	var kind serverKind
	settings := files.Client()
	settings.VerifyConnection = func(state tls.ConnectionState) error {
		chain := slice.Map(state.PeerCertificates, func(c *x509.Certificate) []byte { return c.Raw })
		kind = serverOtherCA // until the handshake has proved that the server has the certificate's key
		leaf, err := files.Accepts(chain, "", x509.ExtKeyUsageServerAuth)
		if err == nil && !isNode(func(host string) bool { return leaf.VerifyHostname(host) == nil }) {
			kind, err = serverSameCA, errors.New("its certificate names none of the cluster's nodes")
		}
		return err
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: probeLimit}, Config: settings}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	switch {
	case err == nil:
		conn.Close()
		return server{kind: serverMember}
	case tlsfiles.NoTLS(err): // or a member that is stopping; etcdctl would tell neither anything
		return server{kind: serverUnresponsive}
	}
	return server{kind, fmt.Errorf("%s is not known to be a member: %w", address, err)}
}
