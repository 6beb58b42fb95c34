package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
)

// notedEvery is how often a signed note says how far the log in the store goes, while
// it grows: what somebody deletes from its end then shows, even when no disk is left
// that knows better.
const notedEvery = 10 * time.Second

// notedAgain is when the same is noted again: a former keeper's note may have come after.
const notedAgain = 10 * time.Minute

// signedEndTask stores these notes.
type signedEndTask struct {
	stores *stores
	noted  cluster.LogEnd
	at     time.Time
}

func signedEndJob(ss *stores) node.Job {
	return node.Job{
		Name:  "storing the signed record of the log's end",
		While: node.IsLeader,
		Pause: notedEvery,
		New:   node.Reuse(&signedEndTask{stores: ss}),
	}
}

func (t *signedEndTask) Run(ctx context.Context, _ *node.Snapshot) error {
	ss := t.stores
	end := ss.logReport().End
	isCurrent := end.Same(t.noted) && time.Since(t.at) < notedAgain
	if end.Number == 0 || isCurrent || ss.StoreLags() {
		return node.ErrNotDue
	}
	if err := backup.NoteLog(ctx, ss.Sealed(), ss.Cluster, end); err != nil {
		return err
	}
	t.noted, t.at = end, time.Now()
	return nil
}
