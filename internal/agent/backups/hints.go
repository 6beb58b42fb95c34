package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// hintTask records in one store where the log starts and about where it ends, which shortens later listings.
type hintTask struct {
	stores *stores
	st     *store.Store
	noted  cluster.LogEnd
}

func hintJob(ss *stores, st *store.Store) node.Job {
	return node.Job{
		Name:    "recording where the log starts and ends in " + st.String(),
		While:   node.IsLeader,
		Pause:   500 * time.Millisecond,
		New:     node.Reuse(&hintTask{stores: ss, st: st}),
		Retry:   node.RetryEvery(time.Minute),
		LogOnly: true, // listings work without the hint, and a store may forbid overwrites
	}
}

func (t *hintTask) Run(ctx context.Context, _ *node.Snapshot) error {
	end := t.stores.logReport().End
	sameChain := end.Epoch == t.noted.Epoch && end.Chain == t.noted.Chain
	isCurrent := sameChain && end.Number < t.noted.Number+chain.NoteEvery
	if end.Number == 0 || isCurrent {
		return node.ErrNotDue
	}
	note := chain.NoteChain
	if t.st == t.stores.Copy {
		if !t.copyIsCurrent() {
			return node.ErrNotDue
		}
		note = chain.NoteEnd // the copy may get old chains late, so its starts are recorded only after pruning
	}
	if err := note(ctx, t.st, end); err != nil {
		return err
	}
	t.noted = end
	return nil
}

func (t *hintTask) copyIsCurrent() bool {
	_, lag := t.stores.LogLags()
	return t.stores.CopyUnready() == nil && lag == cluster.Lag{}
}
