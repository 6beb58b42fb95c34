package supervisor

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// hungAfter is how long an etcd may take to answer after its start.
const hungAfter = 10 * time.Second

// isHung reports that our etcd runs and does not respond. After a start, etcd serves no client until it
// has reached a leader. So one that has not served this agent yet is hung only if its peer port is unresponsive too.
func (sv *Supervisor) isHung(ctx context.Context, now time.Time, f Facts) bool {
	if !f.Process.Running || !f.Etcd.Unknown() {
		sv.launch.served = f.Process.Running
		return false
	}
	return now.Sub(sv.launch.at) > hungAfter && (sv.launch.served || !sv.peerPortResponds(ctx))
}

func (sv *Supervisor) peerPortResponds(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook/3) // the round has already waited for the client port
	defer cancel()
	here, addr := sv.Etcd.Local(), cluster.Address(sv.PeerURL())
	if sv.Etcd.Peer.Enabled() && here.Owns(addr) { // a request may need DNS or the router; see etcd.ProbePeerPortFrom
		return etcd.Handshake(ctx, here, addr, sv.Etcd.Peer) == nil
	}
	_, err := sv.AtPeer(ctx, sv.PeerURL())
	return err == nil
}

// isLoading reports that etcd has not finished starting. It binds its peer port first, and answers
// there only once it has loaded its database.
func (sv *Supervisor) isLoading(ctx context.Context, now time.Time, f Facts) bool {
	if !f.Process.Running || f.Paused || sv.launch.served || now.Sub(sv.launch.at) <= hungAfter {
		return false
	}
	if f.Hung {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook/3) // a TLS handshake succeeds even while it loads
	defer cancel()
	_, err := sv.AtPeer(ctx, sv.PeerURL())
	return err != nil && ctx.Err() != nil
}
