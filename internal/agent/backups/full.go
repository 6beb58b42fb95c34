package backups

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	storeLook = 2 * time.Second
	// freeEvery is the pause between two attempts to free space, each of which lists the log.
	freeEvery = 5 * time.Minute
)

// watchStore has the leader's agent prune while writes to the store fail. Pruning otherwise follows
// a snapshot, which a full store does not take. Providers report a full store in many ways, so any
// failure counts. It also lets the notice of vanished snapshots expire.
func (bs *Backups) watchStore(ctx context.Context) {
	var last time.Time
	_, by := bs.catalog()
	for ; bs.Store != nil && ctx.Err() == nil; clock.Pause(ctx, storeLook) {
		bs.Notice(vanishedSubject, bs.vanished.notice())
		_, retention := bs.catalog()
		switch {
		case !bs.writesFail():
		case retention == by && time.Since(last) < freeEvery:
		case bs.mayPrune() && bs.lacks() == "" && bs.Store.Down() == nil:
			last, by = time.Now(), retention
			bs.pruned.makeDue()
			bs.pruneStore(ctx)
		}
	}
}

// writesFail reports that snapshots, the ledger or log shipping fail in the first store.
func (bs *Backups) writesFail() bool {
	bs.mu.Lock()
	failures := bs.failures
	bs.mu.Unlock()
	s := bs.Latest()
	fails := func(r cluster.Report) bool {
		return r.Log != nil && r.Log.Shipping && (!r.Log.Failing.IsZero() || r.Log.Store.Failing != "")
	}
	return failures > 0 || s.Report.Care.Store != "" || fails(s.Report) || slices.ContainsFunc(s.Observation.Reports, fails)
}
