package failover

import (
	"context"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// Force makes the local etcd start an election. Raft ignores the message once the term is over.
func (f *Failover) Force(ctx context.Context, s plan.ForceElection) error {
	ctx, cancel := context.WithTimeout(ctx, f.limit)
	defer cancel()
	return f.send(ctx, f.PeerURL(), f.Etcd.Peer, etcd.Nomination{Cluster: s.Cluster, From: s.Leader, To: s.Self, Term: s.Term})
}
