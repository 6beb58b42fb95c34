package backups

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// spaceLack is why the window gives way.
type spaceLack int

const (
	enoughSpace spaceLack = iota
	diskIsTight           // a directory store is about to fill its file system, or to reach etcd's reserve
	storeIsFull           // it has refused a write for lack of space
	testIsTight           // it has taken the space of this node's restore test
)

const (
	// spaceSettles is how long a file system may take to count deleted files as free.
	spaceSettles = 5 * time.Second
	// testSpace is what a restore test needs beyond the database's size, with some log.
	testSpace = 256 << 20
)

// lackOfSpace is enoughSpace also during the pause after a step, whose effect may not show yet.
func (bs *Backups) lackOfSpace(ctx context.Context, u *upkeep) spaceLack {
	if !u.term.step.isOver() {
		return enoughSpace
	}
	switch room, known := u.room(ctx); {
	case known && room.IsTight(bs.snapshotSize()):
		return diskIsTight
	case u.refused.Load() || bs.isReportedFull(u.st):
		return storeIsFull
	case known && room.HoldsEtcd && room.Free < bs.dbSize()+testSpace && bs.proofs.isRefusedForReserve():
		return testIsTight
	}
	return enoughSpace
}

func (bs *Backups) snapshotSize() int64 {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if bs.newest == nil {
		return 0
	}
	return bs.newest.StoredSize
}

// isReportedFull goes by the node that ships, which keeps trying. Another's failure may be old.
func (bs *Backups) isReportedFull(st *store.Store) bool {
	says := func(r cluster.Report) bool {
		if r.Log == nil || !r.Log.Shipping {
			return false
		}
		full := []string{r.Log.UnableKind.FullStore, r.Log.Store.FailingKind.FullStore, r.Log.Copy.FailingKind.FullStore}
		return slices.Contains(full, st.String())
	}
	s := bs.Latest()
	return says(s.Report) || slices.ContainsFunc(s.Observation.Reports, says)
}

// noteWrite takes the result of storing or copying a snapshot.
func (u *upkeep) noteWrite(err error) {
	u.refused.Store(u.st != nil && u.st.IsFull(err))
}

// giveWay shortens the window by one step. expired is how many bytes retention has just freed.
func (bs *Backups) giveWay(ctx context.Context, u *upkeep, policy plan.Retention, lack spaceLack, expired int64, done *atomic.Int64) error {
	t, want := &u.term, int64(1) // a file system is measured again after the smallest step
	if time.Since(t.step.until) > time.Hour {
		t.step = backoff{}
	}
	defer func() {
		u.refused.Store(false)
		t.step.until = time.Now().Add(t.step.pause)
	}()
	if t.step.extend(); lack == storeIsFull { // a bucket may count its usage minutes late, so the pauses grow
		if want = max(bs.snapshotSize(), 1); expired >= want {
			return nil
		}
	}
	s, err := bs.survey(ctx, u, policy)
	if err != nil {
		return err
	}
	step := s.Shorten(ctx, want)
	switch room, _ := u.room(ctx); {
	case step.Spare == 0, lack == testIsTight && room.Free+step.Spare < bs.dbSize()+testSpace:
		return step.Unread
	case lack == diskIsTight && !room.IsWorthFreeing(step.Spare, bs.snapshotSize()):
		t.step.pause = min(t.step.pause, time.Minute)
		return step.Unread
	}
	before, logGone := u.shortened.Load(), done.Load()
	u.shortened.Store(new(bs.shortening(ctx, u).After(step, policy.Window))) // first, so that nothing is copied back
	switch err = bs.delete(ctx, u, s, step.Deletion, done); {
	case err != nil && done.Load() == logGone:
		u.shortened.Store(before)
		return err
	case lack != storeIsFull:
		t.step.pause = spaceSettles
	}
	t.unsaved = true
	return err
}

// shortening returns the store's record, which it reads once in a leadership.
func (bs *Backups) shortening(ctx context.Context, u *upkeep) retention.Shortening {
	if known := u.shortened.Load(); known != nil {
		return *known
	}
	r, err := retention.ReadShortening(ctx, u.st)
	if err == nil { // others report a failing store
		u.shortened.CompareAndSwap(nil, &r)
	}
	return r
}

// syncShortening reads the record for status, and writes a changed one. A store that is still full gets it after a later run.
func (bs *Backups) syncShortening(ctx context.Context, u *upkeep) {
	if r := bs.shortening(ctx, u); u.term.unsaved {
		u.term.unsaved = r.Write(ctx, u.st) != nil
	}
}

// shortenedNotice stands until the window has its full length again.
func (bs *Backups) shortenedNotice(u *upkeep) error {
	r := u.shortened.Load()
	if r == nil || !time.Now().Before(r.Until) {
		return nil
	}
	floor, _ := backup.Named(r.Floor)
	if time.Since(floor.At) >= bs.agreedRetention().Window {
		return nil
	}
	return fmt.Errorf("the backup window%s is shortened to begin at %s, because %s was running out of space; add space, or lower --backup-window",
		u.suffix, floor.At.Add(time.Second).Format(time.RFC3339), u.st)
}

// declining is a second store that does not take back what it has given up for space.
type declining struct {
	store.Lenient
	retention.Shortening
	snapshots []cluster.Backup
}

// Declines is for backup.Copy.
func (d declining) Declines(key string) bool {
	return d.Dropped(key) || slices.ContainsFunc(d.snapshots, func(b cluster.Backup) bool { return key == b.Key || key == b.Object })
}

// copyTarget declines only snapshots that nothing but the window keeps.
func (bs *Backups) copyTarget(ctx context.Context) declining {
	to, policy := declining{Lenient: store.Lenient{Store: bs.Copy}}, bs.agreedRetention()
	if policy.Window > 0 {
		have, _ := bs.catalog()
		to.Shortening, policy.Window = bs.shortening(ctx, bs.copyUpkeep), 0
		to.snapshots = slices.DeleteFunc(plan.Expire(plan.Inventory{Now: time.Now(), Snapshots: have, Pinned: bs.pinned(have)}, policy).Snapshots,
			func(b cluster.Backup) bool { return backup.CompareKeys(b.Key, to.Floor) >= 0 })
	}
	return to
}

// writesFail reports that snapshots, the ledger or log shipping fail in the first store.
func (bs *Backups) writesFail() bool {
	bs.mu.Lock()
	failures := bs.failures
	bs.mu.Unlock()
	s := bs.Latest()
	fails := func(r cluster.Report) bool {
		return r.Log != nil && r.Log.Shipping && (!r.Log.Failing.IsZero() || r.Log.Store.Failing != "")
	}
	return failures > 0 || s.Report.Care.Store != "" || fails(s.Report) || slices.ContainsFunc(s.Observation.Reports, fails)
}
