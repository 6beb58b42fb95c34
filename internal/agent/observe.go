package agent

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/plan"
)

// observe gathers what this node knows now. Its own disk and etcd are asked
// here, within a time limit; everything else was asked in the background, so
// that a black-holed peer or store delays no round:
//
//	disk, process    read here; an error makes the disk unread
//	removed          read here while no etcd holds the database; an error says nothing
//	offers, v2       found in the background; v2 content that is unread is said to be
//	authorities      their files are read here; half-written ones have not changed; changed ones are tried on the voters
//	ledger           the book's last reading; a failed one makes what could have changed unknown
//	backups          what the watch on the store last found; facts of another epoch are unknown
//	fence            the last read of the claims; a failed one restarts the silence
//	view             the source's last answer; a failed or late one is unknown
//	reports          other agents' answers of the last 3 s; silence is no report
//	etcd, members    asked here; no answer, or no leader, is unknown
//	probes           the keeper's own look at each member, at most 3 s old
//
// What it learns of its own etcd and must not forget is written down here, too, unless
// readOnly: an end, an etcd of somebody else's, the version that runs, a turn that is done.
func (a *Agent) observe(ctx context.Context) plan.Observation {
	a.doing("read " + a.node.Etcd.DataDir)
	a.etcd.Reap(ctx)
	now := time.Now() // after reap: an etcd without a back-off may start in this very round
	o := plan.Observation{Now: now, Nonce: node.Nonce(), Self: a.self(), Rewind: a.rewind.Prepared()}
	a.care.ObserveWork(&o)
	var err error
	if o.Disk, err = a.etcd.ReadDisk(); err != nil {
		a.said.setError(err)
	}
	o.Staged = a.recovery.Staged()
	a.doing("check etcd and its files in " + a.node.DataDir)
	a.etcd.Observe(ctx, &o)
	a.doing("save its state in " + a.node.DataDir)
	o.Publishing = a.dns.Facts()

	// The rest was gathered in the background. The order matters: each call reads what earlier ones added.
	a.orders.mu.Lock()
	o.Settings = a.orders.settings
	a.orders.mu.Unlock()
	if a.etcd.Compacts() {
		o.Settings.Care.CompactKeep = 0
	}
	tipRead := a.backups.TipRead()
	a.gossip.Observe(&o)
	o.Process.Surveying = !a.node.ReadOnly && (!tipRead || o.Process.Surveying)
	o.Process.SeedFails = a.recovery.SeedFails(o.Ledger.Charter.Value().Epoch) // of this very charter: what Claim says of it stays said
	a.fence.Observe(&o)
	a.losses.Observe(&o)
	a.stored.Observe(&o)
	a.backups.Observe(&o)
	a.cloud.Observe(&o)
	a.care.Observe(&o)
	a.members.Observe(&o, a.etcd.Quota())
	a.etcd.ObserveRoll(&o)
	a.care.ObserveSpace(&o)
	a.backups.ObserveHistory(ctx, &o)
	a.gossip.ObserveReach(&o)
	return o
}

func (a *Agent) self() plan.Self {
	a.orders.mu.Lock()
	defer a.orders.mu.Unlock()
	return plan.Self{Name: a.node.Name, PeerURL: a.node.PeerURL(), Scheme: a.node.Secure.Peer, Since: a.node.Since, Leaving: a.orders.leaving}
}
