package takeover

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// watchFormer has the leader's agent report writes that only the former store holds, once that
// answers again. The copy may have been behind at the takeover, and further epochs may have begun since.
func (w *Watch) watchFormer(ctx context.Context) {
	for ; ctx.Err() == nil; clock.Sleep(ctx, busyPace) {
		s := w.Latest()
		c, at := plan.OwnCharter(s.Observation), s.Observation.Copy
		if !s.Report.Keeper || c.Takeovers == 0 || c.Takeovers != at.Takeovers || at.TakenAt == 0 || c.Epoch <= at.TakenAt || w.CopyDown() != nil {
			continue
		}
		err := w.checkFormer(ctx, c, at.TakenAt)
		if w.WarnOnce("could not check the former store for lost writes; retrying", err); err == nil {
			return
		}
	}
}

// checkFormer reports what the first epoch after the takeover lacks, unless an operator has acknowledged it.
func (w *Watch) checkFormer(ctx context.Context, current cluster.Charter, takenAt cluster.Epoch) error {
	first := current
	if current.Epoch > takenAt+1 {
		var err error
		if first, err = w.home.CharterOf(ctx, takenAt+1); errors.Is(err, ledger.ErrNone) {
			return nil // the store has lost the record, so there is nothing to compare with
		} else if err != nil {
			return err
		}
	}
	if first.Takeovers != current.Takeovers || first.Seed.Rewinds() {
		return nil
	}
	loss, lost, err := w.leftInFormer(ctx, first)
	if err != nil || !lost {
		return err
	}
	for e := first.Epoch; e < current.Epoch; e++ {
		known, err := w.home.LossesOf(ctx, e)
		if err != nil || slices.ContainsFunc(known, func(l cluster.Loss) bool { return l.Same(loss) && l.AcknowledgedBy != "" }) {
			return err
		}
	}
	loss.MissingIn = current.Epoch
	return w.Lost(ctx, loss)
}

// leftInFormer compares the former store's end of the epoch before c with what c was restored from.
func (w *Watch) leftInFormer(ctx context.Context, c cluster.Charter) (_ cluster.Loss, lost bool, _ error) {
	st, err := archive.New(w.Copy, w.Cluster, w.Seal, nil)
	if err != nil {
		return cluster.Loss{}, false, err
	}
	tip, err := history.ReadTip(ctx, st.Sealed, st.Log, c.Epoch-1, cluster.LogEnd{})
	index, revision := c.Seed.Index, max(c.Seed.Revision, c.Seed.Log.Revision)
	if c.Seed.Kind == cluster.SeedBackup && c.Seed.Epoch < c.Epoch-1 {
		index = 0 // of another log
	}
	if err != nil || tip.Index() <= index {
		return cluster.Loss{}, false, err
	}
	// Stored revisions are lower bounds, so the later entries may be writes even if none is higher.
	higher := max(tip.Snapshot.Revision, tip.Segment.LastRevision) > revision
	return cluster.Loss{InStore: true, Path: w.Copy.String(), Epoch: c.Epoch - 1, FirstRevision: revision + 1, Uncertain: !higher, At: time.Now().UTC()}, true, nil
}
