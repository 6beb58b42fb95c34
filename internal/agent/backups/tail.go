package backups

import (
	"context"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
)

// tailTask renews the note of the log's end, on the agent that ships.
type tailTask struct {
	*stores
	noted backup.LogTail
}

func tailJob(ss *stores, signs bool) node.Job {
	return node.Job{
		Name:    "storing the signed record of the log's end",
		While:   func(*node.Snapshot) bool { return ss.shipping.Tail() != nil },
		Pause:   backup.NoteEvery,
		New:     node.Reuse(&tailTask{stores: ss}),
		LogOnly: !signs, // an unsigned note only dates an idle cluster, and others report a failing store
	}
}

func (t *tailTask) Run(ctx context.Context, _ *node.Snapshot) error {
	tail := t.shipping.Tail()
	if tail == nil || *tail == t.noted || t.StoreLags() {
		return node.ErrNotDue
	}
	if err := backup.NoteLog(ctx, t.Sealed(), t.Cluster, *tail); err != nil {
		return err
	}
	t.noted = *tail
	return nil
}
