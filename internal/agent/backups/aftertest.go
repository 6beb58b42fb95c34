package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/backup"
)

// The jobs that follow a restore test.
const (
	markJob   = "recording the restore-tested backup"
	rereadJob = "checking the older snapshots and log"
)

// retry repeats such a job after a failure, with doubling pauses, because the next test is hours away.
type retry struct {
	pause time.Duration // 0: the job has not failed
	at    time.Time
}

func (r *retry) note(err error, interval time.Duration) {
	if r.pause = min(max(2*r.pause, interval/128), interval); err == nil {
		r.pause = 0
	}
	r.at = time.Now().Add(r.pause)
}

func (r *retry) due() bool { return r.pause > 0 && !time.Now().Before(r.at) }

// markProven tells `quorate backup prune` which backup to keep.
func (bs *Backups) markProven(ctx context.Context, key string) {
	err := backup.NoteProven(ctx, bs.Store, key)
	bs.JobResult(markJob, err)
	bs.proofs.markAgain.note(err, min(bs.ProveEvery, 5*time.Minute))
}

func (bs *Backups) retryAfterTest(ctx context.Context) {
	o := bs.Latest().Observation
	if !o.Etcd.Value().Healthy || o.Ledger.Lock.Value().Held(time.Now()) || bs.storeLags() {
		return
	}
	if bs.proofs.markAgain.due() {
		bs.markProven(ctx, bs.proofs.provenKey())
	}
	if bs.proofs.rereadAgain.due() {
		bs.reread(ctx)
	}
}
