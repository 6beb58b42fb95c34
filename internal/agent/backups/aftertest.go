package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
)

// The jobs that follow a restore test.
const (
	markJob   = "recording the restore-tested backup"
	rereadJob = "checking the older snapshots and log"
)

// retryWithin is for such a job, because the next test is hours away.
func retryWithin(interval time.Duration) node.Retry {
	return node.Retry{First: interval / 128, Longest: interval}
}

// markProven tells `quorate backup prune` which backup to keep.
func (bs *Backups) markProven(ctx context.Context, key string) {
	err := backup.NoteProven(ctx, bs.Store, key)
	bs.JobResult(markJob, err)
	bs.proofs.markAgain.Note(err, retryWithin(min(bs.ProveEvery, 5*time.Minute)))
}

func (bs *Backups) retryAfterTest(ctx context.Context) {
	o := bs.Latest().Observation
	if !o.Etcd.Value().Healthy || o.Ledger.Lock.Value().Held(time.Now()) || bs.stores.StoreLags() {
		return
	}
	if bs.proofs.markAgain.IsDue() {
		bs.markProven(ctx, bs.proofs.ProvenKey())
	}
	if bs.proofs.rereadAgain.IsDue() {
		bs.reread(ctx)
	}
}
