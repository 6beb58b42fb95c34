package takeover

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// watchFormer has the leader's agent report writes that only the former store holds, once that
// answers again. The copy may have been behind at the takeover.
func (w *Watch) watchFormer(ctx context.Context) {
	for ; ctx.Err() == nil; clock.Sleep(ctx, busyPace) {
		s := w.Latest()
		c, at := plan.OwnCharter(s.Observation), s.Observation.Copy
		if !s.Report.Keeper || c.Takeovers == 0 || c.Takeovers != at.Takeovers || c.Epoch != at.TakenAt+1 || c.Seed.Rewinds() || w.CopyDown() != nil {
			continue
		}
		err := w.checkFormer(ctx, c)
		if w.WarnOnce("could not check the former store for lost writes; retrying", err); err == nil {
			return
		}
	}
}

// checkFormer compares the former store's end of the last epoch with what c was restored from.
func (w *Watch) checkFormer(ctx context.Context, c cluster.Charter) error {
	st, err := archive.New(w.Copy, w.Cluster, w.Seal, nil)
	if err != nil {
		return err
	}
	tip, err := history.ReadTip(ctx, st.Sealed, st.Log, c.Epoch-1, cluster.LogEnd{})
	index, revision := c.Seed.Index, max(c.Seed.Revision, c.Seed.Log.Revision)
	if c.Seed.Kind == cluster.SeedBackup && c.Seed.Epoch < c.Epoch-1 {
		index = 0 // of another log
	}
	if err != nil || tip.Index() <= index {
		return err
	}
	// Stored revisions are lower bounds, so the later entries may be writes even if none is higher.
	higher := max(tip.Snapshot.Revision, tip.Segment.LastRevision) > revision
	return w.Lost(ctx, cluster.Loss{InStore: true, Path: w.Copy.String(), Epoch: c.Epoch - 1, MissingIn: c.Epoch,
		FirstRevision: revision + 1, Uncertain: !higher, At: time.Now().UTC()})
}
