package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	// copyLook is how often the leader's agent checks its own facts for something new to copy.
	copyLook = time.Second
	// The pause after a failed comparison doubles from copyRetry to copyGap.
	copyRetry = 5 * time.Second
	copyGap   = 30 * time.Second
	// copyLimit bounds one comparison.
	copyLimit = 6 * time.Hour
	// wholeEvery is how often the two logs are compared without a reason.
	wholeEvery = 6 * time.Hour
	// lookForLoss is how often the copy is asked for the newest snapshot.
	lookForLoss = 15 * time.Second
)

// lagging is the state of the leader's comparisons of the two stores.
type lagging struct {
	mu       sync.Mutex
	since    time.Time // when a snapshot that the copy lacks became known; zero: none
	failures int       // in a row
	failure  error

	logAt atomic.Pointer[time.Time] // when the last successful comparison of the logs began
	// hasAllChains says that this leader's last comparison of the logs has ended, and succeeded.
	hasAllChains atomic.Bool

	late     backup.Late // of watchCopy alone, as what follows
	unpulled bool        // the last Pull failed
	wasFull  bool        // the last comparison failed for lack of space
}

func (l *lagging) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.since.IsZero() {
		l.since = time.Now()
	}
}

// end notes the result of a comparison. nil also stands for nothing to compare.
func (l *lagging) end(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failures, l.failure = l.failures+1, err; err == nil {
		l.since, l.failures = time.Time{}, 0
	}
}

func (l *lagging) lag() (lag cluster.Lag, failures int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.since.IsZero() {
		lag.Behind = time.Since(l.since)
	}
	if l.failure != nil {
		lag.Failing = l.failure.Error()
	}
	return lag, l.failures
}

// compared is what the store held when the copy was last brought up to it.
type compared struct {
	snapshot string
	chain    string // "": the logs have not been compared
	logAt    time.Time
	seenAt   time.Time // when the snapshot was last found in the copy
}

// watchCopy has the leader's agent copy each new snapshot. The shipper feeds the log, so the logs
// are compared only after a change of leader or chain, after an outage, and while the shipper does not
// reach one of the stores.
func (bs *Backups) watchCopy(ctx context.Context) {
	if bs.Copy == nil || bs.Store == nil {
		return
	}
	var last compared
	pause := copyRetry
	bs.copying.late = backup.Late{}
	for clock.Sleep(ctx, copyLook); ctx.Err() == nil; clock.Sleep(ctx, copyLook) {
		s := bs.Latest()
		if !s.Report.Keeper || bs.Store.Down() != nil {
			last = compared{}
			bs.copying.hasAllChains.Store(false)
			bs.copying.end(nil)
			continue
		}
		if bs.copyHasLost(ctx, &last) {
			bs.Log.Warn("the second store has lost backups; copying them again", "copy", bs.Copy.String(), "key", last.snapshot)
			bs.RestartLog("the second store has lost backups") // a log with a lost beginning looks pruned
			last = compared{}
		}
		end := bs.logEnd(s)
		now := compared{chain: fmt.Sprint(end.Epoch, end.Chain), logAt: time.Now()}
		if b := bs.newestBackup(s.Observation); b != nil {
			now.snapshot = b.Key
		}
		first, second := bs.logLags()
		age := time.Since(last.logAt)
		withLog := now.chain != last.chain || age >= wholeEvery || bs.copying.unpulled && age >= freeEvery || age >= copyGap && (bs.unfed() || max(first.Behind, second.Behind) >= logLate+bs.ShipDelay)
		if _, failures := bs.copying.lag(); !withLog && now.snapshot == last.snapshot && failures == 0 {
			continue
		}
		if now.snapshot != last.snapshot {
			bs.copying.begin()
		}
		if bs.copyUnready() != nil {
			continue
		}
		err := bs.copyOnce(ctx, withLog)
		bs.WarnOnce("could not copy backups to the second store; retrying", err, "copy", bs.Copy.String())
		if withLog && backup.OnlyDamage(err) { // another listing would not help
			bs.copying.logAt.Store(&now.logAt)
			last.chain, last.logAt = now.chain, time.Now()
		}
		if bs.copying.end(err); err != nil {
			clock.Sleep(ctx, pause)
			pause = min(2*pause, copyGap)
			continue
		}
		last.snapshot, last.seenAt, pause = now.snapshot, time.Now(), copyRetry
	}
}

// copyHasLost reports that the newest snapshot that was copied is no longer there. It seldom asks.
func (bs *Backups) copyHasLost(ctx context.Context, last *compared) bool {
	if last.snapshot == "" || time.Since(last.seenAt) < lookForLoss || bs.copyDown() != nil {
		return false
	}
	last.seenAt = time.Now()
	if _, err := bs.Copy.Size(ctx, last.snapshot); !errors.Is(err, store.ErrNotFound) {
		return false
	}
	_, err := bs.Store.Size(ctx, last.snapshot)
	return err == nil
}

// copyOnce compares and copies, and then has the copy pruned. It does so too if something
// could not be copied: there may have been no room for it.
func (bs *Backups) copyOnce(ctx context.Context, withLog bool) error {
	ctx, cancel := context.WithTimeout(ctx, copyLimit)
	defer cancel()
	copyAll := backup.CopySnapshots
	if withLog {
		copyAll = backup.Copy
		bs.copying.hasAllChains.Store(false)
	}
	var unpulled error
	if epoch := backupEpoch(bs.Latest().Observation); epoch > 0 {
		// A snapshot can go to the copy at any time, and a new chain in the store may begin on it.
		_, unpulled = backup.PullSnapshots(ctx, bs.Copy, bs.Sealed(), epoch)
		if withLog {
			_, err := bs.Pull(ctx, cluster.LogEnd{Epoch: epoch})
			bs.WarnOnce("the store lacks backups that the second store holds", err)
			if errors.Is(err, backup.ErrDiffers) || bs.copyDown() != nil { // a new chain follows, or status shows it
				err = nil
			}
			bs.copying.unpulled = err != nil
			bs.JobResult("copying backups back from the second store", err)
		}
	}
	u := bs.copyUpkeep
	if u.freed.Swap(false) && bs.copying.wasFull {
		clear(bs.copying.late)
	}
	began := time.Now()
	n, err := copyAll(ctx, bs.Store, bs.copyTarget(ctx), bs.copying.late)
	if withLog {
		bs.copying.hasAllChains.Store(err == nil)
	}
	bs.copying.wasFull = bs.Copy.IsFull(err)
	isRepeated := bs.copying.wasFull && !bs.copying.late.FailedSince(began) // the store was not asked again
	if !isRepeated && !u.freed.Load() {
		u.noteWrite(err)
	}
	if n > 0 {
		bs.Log.Info("backups copied", "copy", bs.Copy.String(), "objects", n)
	}
	if ctx.Err() != nil {
		return err
	}
	u.wanted.Store(true)
	return errors.Join(unpulled, err)
}

// MendLog puts back, out of the copy, what the store has lost of the log behind a backup.
func (bs *Backups) MendLog(ctx context.Context, src replay.Source, b cluster.Backup, why string) bool {
	if bs.Copy == nil || bs.copyDown() != nil {
		return false
	}
	copied := src.Log
	copied.Objects = bs.Copy
	n, err := replay.Mend(reserve.ForRecovery(ctx), src, copied, b)
	if err != nil {
		bs.Log.Warn("could not search the second store for the missing log segments", "copy", bs.Copy.String(), "error", err)
	}
	if n > 0 {
		bs.WarnOnce("could not reset the record of where the stored log starts", chain.ForgetStarts(ctx, bs.Store))
		bs.Log.Warn("repaired the stored log from the second store", "copy", bs.Copy.String(), "segments", n, "why", why)
	}
	return n > 0
}

// extinct is what retention deletes from the copy. It omits the snapshots and whole chains that the
// first store still has, because they would be copied again.
func (bs *Backups) extinct(ctx context.Context, s *retention.Survey) retention.Deletion {
	have, _ := bs.catalog()
	for _, b := range have {
		if b.Name == "" { // a named one stays anyway, and must not hold the log
			s.Pinned = append(s.Pinned, b.Key)
		}
	}
	d := s.Decide(ctx)
	d.Log = slices.DeleteFunc(d.Log, func(l retention.LogPart) bool {
		if !l.Whole {
			return false
		}
		held, err := chain.Holds(ctx, bs.Store, l.Key(l.Last()))
		return held || err != nil
	})
	return d
}

// catalog is what the first store holds, and which of it is to stay.
func (bs *Backups) catalog() ([]cluster.Backup, plan.Retention) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return slices.Clone(bs.listed), bs.retention
}

// loggedMark changes whenever a segment of the log is new in the store.
func (bs *Backups) loggedMark(s *node.Snapshot) string {
	end := bs.logEnd(s)
	return fmt.Sprint(" ", end.Epoch, end.Chain, end.Number)
}

// logEnd is the farthest end of the stored log that any agent reports.
func (bs *Backups) logEnd(s *node.Snapshot) (end cluster.LogEnd) {
	for _, r := range slices.Concat(s.Observation.Reports, []cluster.Report{s.Report}) {
		if r.Log != nil && end.Before(r.Log.End) {
			end = r.Log.End
		}
	}
	return end
}
