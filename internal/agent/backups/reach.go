package backups

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/sys/clock"
)

// logReach is how far back the stored log reaches, as the leader's agent last listed it.
type logReach struct {
	since atomic.Pointer[time.Time] // nil: not listed in this leadership
	stale atomic.Bool               // segments have been pruned since
}

func (r *logReach) get() (since time.Time) {
	if at := r.since.Load(); at != nil {
		since = *at
	}
	return since
}

// watchReach lists the log when this node begins to lead, and after it has pruned segments.
func (bs *Backups) watchReach(ctx context.Context) {
	for r := &bs.reach; bs.shipping != nil && ctx.Err() == nil; clock.Pause(ctx, time.Second) {
		if !bs.Latest().Report.Keeper {
			r.since.Store(nil)
			continue
		}
		if bs.LogReport().End.Number == 0 || !r.stale.Swap(false) && r.since.Load() != nil {
			continue
		}
		chains, err := chain.List(ctx, bs.Store, 0)
		if err != nil || len(chains) == 0 { // others report a failing store
			r.stale.Store(true)
			clock.Sleep(ctx, time.Minute)
			continue
		}
		r.since.Store(new(chains[0].Between(0, chains[0].First()).StoredAt().UTC()))
	}
}
