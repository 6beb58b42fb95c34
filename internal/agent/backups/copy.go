package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	// copyLook is how often the keeper asks itself, not the stores, whether there
	// is something new to copy.
	copyLook = time.Second
	// copyGap parts two comparisons of the stores: each lists both.
	copyGap = 30 * time.Second
	// copyRetry parts a failed one from the next, and twice as much that one from
	// another, up to copyGap.
	copyRetry = 5 * time.Second
	// copyLimit bounds one of them.
	copyLimit = 6 * time.Hour
)

// lagging is how far the copy is behind, for the metric.
type lagging struct {
	mu    sync.Mutex
	known string    // what is to be copied, as far as is known
	since time.Time // since when something is; zero: nothing

	late   backup.Late // of watchCopy alone, as what follows
	pruned pruned
}

// note says that the first store holds what mark stands for.
func (l *lagging) note(mark string, now time.Time) (behind bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if mark != l.known && l.since.IsZero() {
		l.since = now
	}
	l.known = mark
	return !l.since.IsZero()
}

// caught says that the copy has all that was there when that mark was noted.
// What has come since is behind from then on.
func (l *lagging) caught(mark string, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.since = time.Time{}
	if l.known != mark {
		l.since = began
	}
}

// seconds is the lag: 0 when the copy has all.
func (l *lagging) seconds() float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.since.IsZero() {
		return 0
	}
	return time.Since(l.since).Seconds()
}

// watchCopy brings the second store up to the first, while this node is the
// keeper. It delays nothing else; with nothing new it asks the stores nothing.
func (bs *Backups) watchCopy(ctx context.Context) {
	if bs.Copy == nil || bs.Store == nil {
		return
	}
	pause := copyRetry
	bs.copying.late = backup.Late{}
	for clock.Sleep(ctx, copyLook); ctx.Err() == nil; clock.Sleep(ctx, copyLook) {
		s := bs.Latest()
		if !s.Report.Keeper {
			bs.copying.leave()
			continue
		}
		mark, began := bs.storedMark(s), time.Now()
		if !bs.copying.note(mark, began) {
			continue
		}
		err := bs.copyOnce(ctx)
		bs.WarnOnce("could not copy backups to the second store; retrying", err, "copy", bs.Copy.String())
		if err == nil {
			bs.copying.caught(mark, began)
			pause = copyRetry
			clock.Sleep(ctx, copyGap)
			continue
		}
		clock.Sleep(ctx, pause)
		pause = min(2*pause, copyGap)
	}
}

// leave forgets: another keeper copies.
func (l *lagging) leave() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.known, l.since = "", time.Time{}
}

// storedMark changes whenever something new is in the store.
func (bs *Backups) storedMark(s *node.Snapshot) string {
	mark := "keeper" // a new keeper compares once
	if b := bs.newestBackup(s.Observation); b != nil {
		mark += " " + b.Key
	}
	return mark + bs.loggedMark(s)
}

// copyOnce compares and copies, and then lets go in the copy what retention no
// longer wants there. It does so too if something could not be copied: there may
// have been no room for it.
func (bs *Backups) copyOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, copyLimit)
	defer cancel()
	n, err := backup.Copy(ctx, bs.Store, bs.Copy, bs.copying.late)
	if n > 0 {
		bs.Log.Info("backups copied", "copy", bs.Copy.String(), "objects", n)
	}
	if ctx.Err() != nil {
		return err
	}
	return errors.Join(err, bs.pruneCopy(ctx))
}

// MendLog puts back, out of the copy, what the store has lost of the log behind a backup.
func (bs *Backups) MendLog(ctx context.Context, src replay.Source, b cluster.Backup, why string) bool {
	if bs.Copy == nil {
		return false
	}
	copied := src.Log
	copied.Objects = bs.Copy
	n, err := replay.Mend(ctx, src, copied, b)
	if err != nil {
		bs.Log.Warn("could not search the second store for the missing log segments", "copy", bs.Copy.String(), "error", err)
	}
	if n > 0 {
		bs.WarnOnce("could not reset the record of where the stored log starts", chain.ForgetStarts(ctx, bs.Store))
		bs.Log.Warn("repaired the stored log from the second store", "copy", bs.Copy.String(), "segments", n, "why", why)
	}
	return n > 0
}

// pruneCopy goes by the copy's own listing.
func (bs *Backups) pruneCopy(ctx context.Context) error {
	sealed := backup.Sealed(bs.Copy, bs.Seal)
	have, _ := bs.catalog()
	all, _, err := backup.List(ctx, sealed, have...)
	if err != nil {
		return err
	}
	if bs.Latest().Report.Care.Torn != "" {
		return nil // whichever is let go may be the right one
	}
	gone := bs.extinct(all)
	if err := backup.Prune(ctx, sealed, gone); err != nil {
		return err
	}
	bs.copying.pruned.sweep(ctx, sealed, bs.Log)
	return bs.pruneLog(ctx, bs.Copy, &bs.copying.pruned, less(all, gone))
}

// extinct are those that retention lets go and that the first store has let go
// too, so that they are not copied again. What was proven last stays here, too: the
// first store may have lost it.
func (bs *Backups) extinct(all []cluster.Backup) []cluster.Backup {
	have, retention := bs.catalog()
	return slices.DeleteFunc(plan.Retain(all, retention, time.Now(), bs.proven(bs.Latest())...), func(b cluster.Backup) bool {
		return slices.ContainsFunc(have, func(h cluster.Backup) bool { return h.Key == b.Key })
	})
}

// catalog is what the first store holds, and which of it is to stay.
func (bs *Backups) catalog() ([]cluster.Backup, plan.Retention) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return slices.Clone(bs.listed), bs.retention
}

// loggedMark changes whenever a segment of the log is new in the store.
func (bs *Backups) loggedMark(s *node.Snapshot) string {
	var end cluster.LogEnd
	for _, r := range slices.Concat(s.Observation.Reports, []cluster.Report{s.Report}) {
		if r.Log != nil && end.Before(r.Log.End) {
			end = r.Log.End
		}
	}
	return fmt.Sprint(" ", end.Epoch, end.Chain, end.Number)
}
