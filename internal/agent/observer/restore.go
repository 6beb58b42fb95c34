package observer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// describeOtherID describes a ledger that has another etcd cluster ID.
func describeOtherID(o plan.Observation) string {
	c := o.Ledger.Charter.Value()
	return fmt.Sprintf("the store's epoch %d began on %s, and this is etcd cluster %s", c.Epoch, c.InitialCluster(), plan.EtcdID(o))
}

// beginEpoch writes the next bootstrap record, if the local etcd has replaced the ledger's cluster.
func (ob *Observer) beginEpoch(ctx context.Context, a *admission, o plan.Observation, last cluster.Charter, r plan.Resemblance) error {
	old := o.Ledger.Charter.Value()
	stored, _, err := ob.Ledger.RereadMembers(ctx, old.Epoch)
	if err != nil {
		return err
	}
	o.Ledger.Checkpoint, o.Copy.Takeovers = cluster.Known(stored), ob.Latest().Observation.Copy.Takeovers
	if data := etcd.ReadRestored(ob.Etcd.DataDir); data.Replaces == old.Nonce && data.ClusterID == plan.EtcdID(o) {
		last = old // `restore --in-place` has built this etcd to take that one's place, perhaps on a new machine
	}
	next, whyNot := plan.AfterRestore(o, last)
	if whyNot != "" {
		return refusal(whyNot)
	}
	for _, m := range stored.Members {
		moved := slices.ContainsFunc(o.Members.Value(), func(n cluster.Member) bool { return slices.ContainsFunc(m.PeerURLs, n.Listens) })
		if at := m.Endpoint(o.Self.PeerURL); !moved && at != "" && ob.stillServes(ctx, at, old.Seed.ClusterID) {
			return refusal("that one still serves at " + at)
		}
	}
	if err := ob.ensureUnused(ctx, a, o, r); err != nil {
		return err
	}
	a.change(func() { a.successor = next.Nonce })
	if err := ob.Ledger.WriteCharter(ctx, next); err != nil {
		return err
	}
	ob.Log.Warn("etcd has a new cluster ID, as after a restore; its backups continue in a new epoch", "epoch", next.Epoch, "cluster_id", next.Seed.ClusterID)
	return nil
}

// stillServes reports that the etcd at that URL is of the cluster and has a leader, or will not tell this agent.
func (ob *Observer) stillServes(ctx context.Context, url string, id cluster.ClusterID) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*node.EtcdLook)
	defer cancel()
	c := ob.Connect(url)
	defer c.Close()
	s, err := c.Status(ctx)
	return errors.Is(err, etcd.ErrDenied) || s.ClusterID == id && s.Leader != 0
}
