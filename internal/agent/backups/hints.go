package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// watchChains has the leader record in each store where the log starts and about where it ends,
// which shortens later listings.
func (bs *Backups) watchChains(ctx context.Context) {
	if bs.shipping == nil {
		return
	}
	if bs.Copy != nil {
		bs.Go(ctx, func(ctx context.Context) {
			// The copy may get old chains late, so its starts are recorded only after pruning.
			bs.noteEnds(ctx, bs.Copy, chain.NoteEnd, func() bool {
				_, lag := bs.logLags()
				return bs.copyUnready() == nil && lag == cluster.Lag{}
			})
		})
	}
	bs.noteEnds(ctx, bs.Store, chain.NoteChain, func() bool { return true })
}

func (bs *Backups) noteEnds(ctx context.Context, st *store.Store, note func(context.Context, chain.Objects, cluster.LogEnd) error, ready func() bool) {
	var noted cluster.LogEnd
	for ; ctx.Err() == nil; clock.Pause(ctx, 500*time.Millisecond) {
		end := bs.LogReport().End
		current := end.Epoch == noted.Epoch && end.Chain == noted.Chain && end.Number < noted.Number+chain.NoteEvery
		if !bs.Latest().Report.Keeper || end.Number == 0 || current || !ready() {
			continue
		}
		err := note(ctx, st, end)
		if bs.WarnOnce("could not record where the log starts and ends in "+st.String(), err); err != nil {
			clock.Sleep(ctx, time.Minute)
			continue
		}
		noted = end
	}
}
