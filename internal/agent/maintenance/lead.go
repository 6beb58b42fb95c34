package maintenance

import (
	"cmp"
	"context"
	"time"

	"github.com/quorate/quorate/internal/etcd/metrics"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// outdoneGap is how long the comparison may fail without starting the wait anew. On a link that
// loses packets, some rounds lack the other agents' reports.
const outdoneGap = 2500 * time.Millisecond

// outdone is since when plan.Outdone has held in one term.
type outdone struct {
	term        uint64
	since, last time.Time
}

func (d outdone) after(now time.Time, term uint64, holds bool) outdone {
	if term != 0 && term != d.term || now.Sub(d.last) > outdoneGap && !holds {
		d = outdone{term: term}
	}
	if holds {
		d.last, d.since = now, cmp.Or(d.since, now)
	}
	return d
}

// NoteUnburdened notes that this node has just tried to transfer leadership to a better voter.
// isRelief says that the transfer was made for speed, and has completed.
func (mt *Maintenance) NoteUnburdened(isRelief bool) {
	self := mt.Latest().Observation.Disk.MemberID
	mt.mu.Lock()
	defer mt.mu.Unlock()
	if mt.care.unburdened = time.Now(); isRelief {
		mt.care.relief = plan.NewRelief(mt.care.relief, self, mt.care.unburdened)
	}
}

// NoteElection notes that this node has just deposed the leader. The next attempt waits anew.
func (mt *Maintenance) NoteElection() {
	mt.mu.Lock()
	defer mt.mu.Unlock()
	mt.care.unburdened, mt.care.outdone = time.Now(), outdone{}
}

const pendingMetric = "etcd_server_proposals_pending"

// watchProposals reads etcd's metrics only while the link to the leader fails.
func (mt *Maintenance) watchProposals(ctx context.Context) {
	for ; ctx.Err() == nil; clock.Pause(ctx, time.Second) {
		o := mt.Latest().Observation
		mt.proposing.Store(o.Care.Own.LinkTo(o.Etcd.Value().Leader).Failed > 0 && mt.proposalPending(ctx))
	}
}

func (mt *Maintenance) proposalPending(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	body, err := mt.MetricsAt(mt.ClientURL())(ctx)
	if err != nil {
		return false
	}
	defer body.Close()
	values, _ := metrics.Values(body, pendingMetric) // unread is not pending
	return values[pendingMetric] > 0
}

// stuck follows the writes that wait at the local etcd. Called with mu held.
func (mt *Maintenance) stuck(o plan.Observation) bool {
	mt.care.backlog = mt.care.backlog.After(o, mt.proposing.Load())
	return mt.care.backlog.Stuck(o.Now)
}
