package cli

import (
	"context"
	"crypto/x509"
	"io"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// discoveryLimit is short, because the discovery provider may be down.
const discoveryLimit = 3 * time.Second

// livePeers are those that a node's discovery provider lists, or none if it does not answer.
func livePeers(ctx context.Context, node config.Config) []cluster.Peer {
	source, err := peers.Open(node.Peers, node.Ports())
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, discoveryLimit)
	defer cancel()
	view, err := source.View(ctx)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(view.Peers, func(p cluster.Peer) bool { return !p.Alive() })
}

// endpointsFor returns the client URLs of the cluster that a typed --config names, or else of one
// on this machine that trusts the certificate.
func endpointsFor(ctx context.Context, issued tlsfiles.Files, flags givenFlags) []string {
	chain, _ := issued.Chain() // without one, nothing is trusted
	trusts := func(server tlsfiles.Files) bool {
		_, err := server.Accepts(chain, "", x509.ExtKeyUsageClientAuth)
		return server.CA != "" && err == nil
	}
	g, named := gathered{inputs: inputs{flags: flags}}, flags.typed("config") && flags["config"].value != ""
	if g.findDevCluster(); !named && trusts(g.local.OperatorFiles()) {
		return []string{g.local.Endpoints()}
	}
	if !flags.has("config") {
		g.findNode()
	}
	if g.loadFile(io.Discard); g.invalid != nil || !named && !trusts(g.node.Files()) {
		return nil
	}
	node, _ := g.node.WithoutPrograms()
	urls := slice.Map(livePeers(ctx, node), func(p cluster.Peer) string { return p.ClientURL("https") })
	if len(urls) == 0 && node.Host != "" {
		return []string{cluster.Peer{Host: node.Host, ClientPort: node.ClientPort}.ClientURL("https")}
	}
	return urls
}
