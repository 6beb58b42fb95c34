package takeover

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// leftTask reports the writes that a recovery has left behind in the second store, once that answers.
// It is the former store after a takeover, and a copy may be ahead too.
type leftTask struct {
	watch   *Watch
	checked string // the nonce of an epoch
}

func leftJob(w *Watch) node.Job {
	return node.Job{
		Name:  "checking the second store for lost writes",
		While: node.IsLeader,
		Pause: busyPace,
		New:   node.Reuse(&leftTask{watch: w}),
	}
}

func (t *leftTask) Run(ctx context.Context, s *node.Snapshot) error {
	current, second := plan.OwnCharter(s.Observation), s.Observation.Copy
	if current.Nonce == t.checked || current.Takeovers != second.Takeovers || t.watch.CopyDown() != nil {
		return node.ErrNotDue
	}
	for e := max(2, second.TakenAt+1); e <= current.Epoch; e++ {
		if err := t.watch.checkLeft(ctx, current, e, e == second.TakenAt+1); err != nil {
			return err
		}
	}
	t.checked = current.Nonce
	return nil
}

// checkLeft reports what epoch e was restored without, unless an operator has acknowledged that.
func (w *Watch) checkLeft(ctx context.Context, current cluster.Charter, e cluster.Epoch, tookOver bool) error {
	c, err := current, error(nil)
	if e < current.Epoch {
		c, err = w.home.CharterOf(ctx, e)
	}
	switch {
	case errors.Is(err, ledger.ErrNone): // there is nothing to compare with
		return nil
	case err != nil, c.Takeovers != current.Takeovers, c.Seed.Rewinds(), c.Seed.Kind == cluster.SeedLost:
		return err
	}
	loss, lost, err := w.leftBy(ctx, c, tookOver)
	if err != nil || !lost {
		return err
	}
	for ; e < current.Epoch; e++ {
		known, err := w.home.LossesOf(ctx, e)
		if err != nil || slices.ContainsFunc(known, func(l cluster.Loss) bool { return l.Same(loss) && l.AcknowledgedBy != "" }) {
			return err
		}
	}
	loss.MissingIn = current.Epoch
	return w.Lost(ctx, loss)
}

// leftBy compares the second store's end of the epoch before c with what c was restored from.
// Without a takeover, what the store holds too was left out on an operator's order, and is no loss.
func (w *Watch) leftBy(ctx context.Context, c cluster.Charter, tookOver bool) (_ cluster.Loss, lost bool, _ error) {
	index, revision := c.Seed.Index, max(c.Seed.Revision, c.Seed.Log.Revision)
	if c.Seed.Kind == cluster.SeedBackup && c.Seed.Epoch < c.Epoch-1 {
		index = 0 // of another log
	}
	tip, err := w.tipIn(ctx, w.Copy, c.Epoch-1)
	if err != nil || tip.Index() <= index {
		return cluster.Loss{}, false, err
	}
	if !tookOver {
		own, err := w.tipIn(ctx, w.Store, c.Epoch-1)
		if err != nil || own.Index() == 0 || own.Index() >= tip.Index() { // 0: it has been pruned there first
			return cluster.Loss{}, false, err
		}
	}
	// Stored revisions are lower bounds, so the later entries may be writes even if none is higher.
	higher := max(tip.Snapshot.Revision, tip.Segment.LastRevision) > revision
	return cluster.Loss{InStore: true, Path: w.Copy.String(), Epoch: c.Epoch - 1, FirstRevision: revision + 1, Uncertain: !higher, At: time.Now().UTC()}, true, nil
}

func (w *Watch) tipIn(ctx context.Context, s *store.Store, e cluster.Epoch) (history.Tip, error) {
	st := w.Archive(s, w.Seal)
	return history.ReadTip(ctx, st.Sealed, st.Log, e, cluster.LogEnd{})
}
