package backups

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	storeLook = 2 * time.Second
	// With a window, upkeep runs firstUpkeep after an election, and every upkeepEvery while the log grows.
	firstUpkeep = time.Minute
	upkeepEvery = 30 * time.Minute
	// The pause after a failure doubles from upkeepRetry to freeEvery, which is also the pause between
	// two runs while writes fail.
	upkeepRetry = 15 * time.Second
	freeEvery   = 5 * time.Minute
	// progressEvery is how often a long run logs.
	progressEvery = time.Minute
)

// upkeep is the leader's background job for one store. It prunes, frees space and packs.
type upkeep struct {
	st     *store.Store
	suffix string // of its names in status
	room   func(context.Context) (reserve.Room, bool)

	wanted    atomic.Bool                          // a snapshot is new in the store
	refused   atomic.Bool                          // the last snapshot or pack did not fit, and nothing was freed since
	freed     atomic.Bool                          // what did not fit is worth another try
	settled   atomic.Bool                          // the catalog is of this leadership, so no other leader has pruned since
	shortened atomic.Pointer[retention.Shortening] // nil: not read in this leadership
	held      atomic.Pointer[time.Time]            // no run begins before then
	pruned    pruned

	term upkeepTerm // of the job's goroutine
}

// upkeepTerm is what the job remembers during one leadership.
type upkeepTerm struct {
	ran, due time.Time // when the last run ended, and when a regular one is next
	after    upkeepCause
	logMark  string
	retry    backoff // after a failure
	step     backoff // after the window has given way
	unsaved  bool    // the store lacks upkeep.shortened

	agentsWait, storesWait time.Time // since when packing waits for each
}

// upkeepCause is what starts a run by changing, if there is a window.
type upkeepCause struct {
	policy  plan.Retention
	tested  string
	mayPack bool
}

type backoff struct {
	pause time.Duration
	until time.Time
}

func (b *backoff) extend() {
	b.pause = min(max(2*b.pause, upkeepRetry), freeEvery)
	b.until = time.Now().Add(b.pause)
}

func (b backoff) isOver() bool { return !time.Now().Before(b.until) }

func newUpkeep(st *store.Store, suffix string) *upkeep {
	return &upkeep{st: st, suffix: suffix, room: st.Room}
}

// watchStore runs the upkeep of the first store. It also lets the notice of vanished snapshots expire.
func (bs *Backups) watchStore(ctx context.Context) {
	for ; bs.Store != nil && ctx.Err() == nil; clock.Pause(ctx, storeLook) {
		bs.Notice(vanishedSubject, bs.vanished.notice())
		bs.keepUp(ctx, bs.storeUpkeep)
	}
}

// watchSecondStore runs the upkeep of the copy.
func (bs *Backups) watchSecondStore(ctx context.Context) {
	for ; bs.Store != nil && bs.Copy != nil && ctx.Err() == nil; clock.Pause(ctx, storeLook) {
		bs.keepUp(ctx, bs.copyUpkeep)
	}
}

// keepUp makes one run, if one is due.
func (bs *Backups) keepUp(ctx context.Context, u *upkeep) {
	defer bs.showUpkeep(u)
	t := &u.term
	if !bs.Latest().Report.Keeper {
		*t = upkeepTerm{}
		u.refused.Store(false)
		u.settled.Store(false)
		u.shortened.Store(nil)
		return
	}
	cause := upkeepCause{bs.agreedRetention(), bs.proofs.provenKey(), bs.mayPack(u)}
	if t.due.IsZero() {
		t.due, t.after = time.Now().Add(firstUpkeep), cause
	}
	if !bs.mayKeepUp(u) || !bs.isDue(ctx, u, cause) {
		return
	}
	u.wanted.Store(false)
	t.after, t.logMark = cause, bs.loggedMark(bs.Latest())
	switch err := bs.runUpkeep(ctx, u, cause.policy); {
	case err == nil:
		t.retry = backoff{}
	case errors.Is(err, context.Canceled):
		u.wanted.Store(true)
	default:
		t.retry.extend()
	}
	t.ran, t.due = time.Now(), time.Now().Add(upkeepEvery)
}

// mayKeepUp waits while the second store is ahead of the first, unless the first may be full.
func (bs *Backups) mayKeepUp(u *upkeep) bool {
	switch held := u.held.Load(); {
	case !bs.mayPrune(), bs.lacks() != "", bs.Store.Down() != nil, held != nil && time.Now().Before(*held):
		return false
	case u == bs.copyUpkeep:
		return bs.copyUnready() == nil
	}
	return !bs.storeLags() || bs.writesFail()
}

func (bs *Backups) isDue(ctx context.Context, u *upkeep, cause upkeepCause) bool {
	switch t := &u.term; {
	// Providers report a full store in many ways, so any failure is a reason to delete what has expired.
	case u == bs.storeUpkeep && bs.writesFail() && (cause.policy != t.after.policy || time.Since(t.ran) >= freeEvery):
		u.pruned.makeDue()
		return true
	case u.wanted.Load(), t.retry.pause > 0 && t.retry.isOver():
		return true
	case cause.policy.Window <= 0:
		return false
	case bs.awaitsFirstSnapshot(): // until then, members may need the restore source
		return bs.writesFail() && bs.lackOfSpace(ctx, u) != enoughSpace
	case cause.tested != t.after.tested, cause != t.after && !t.ran.IsZero(), time.Now().After(t.due) && t.logMark != bs.loggedMark(bs.Latest()):
		return true
	}
	return bs.lackOfSpace(ctx, u) != enoughSpace
}

func (bs *Backups) awaitsFirstSnapshot() bool {
	s := bs.Latest()
	return s.Report.Backup != nil && s.Report.Backup.Epoch < backupEpoch(s.Observation)
}

// runUpkeep ends early with context.Canceled if the conditions for a part change.
func (bs *Backups) runUpkeep(ctx context.Context, u *upkeep, policy plan.Retention) error {
	allowed := func() bool { return bs.mayKeepUp(u) && bs.agreedRetention() == policy }
	var deleted, packed atomic.Int64
	var current *retention.Survey
	unpruned := bs.while(ctx, allowed, "deleting old log segments"+u.suffix, &deleted, func(ctx context.Context) (err error) {
		current, err = bs.prune(ctx, u, policy, &deleted)
		return err
	})
	if bs.JobResult("deleting old backups"+u.suffix, unpruned); unpruned != nil {
		u.pruned.makeDue()
	}
	var unpacked error
	if policy.Window > 0 && bs.mayPack(u) && bs.lackOfSpace(ctx, u) == enoughSpace {
		lack := enoughSpace
		goesOn := func() bool { lack = bs.lackOfSpace(ctx, u); return lack == enoughSpace && allowed() && bs.mayPack(u) }
		unpacked = bs.while(ctx, goesOn, "packing old log segments"+u.suffix, &packed, func(ctx context.Context) error {
			return bs.pack(ctx, u, policy, current, &packed)
		})
		if lack == diskIsTight || u.st.IsFull(unpacked) { // else the next try would end the same way
			u.refused.Store(true)
		}
	}
	bs.JobResult("packing the old log"+u.suffix, unpacked)
	if n := deleted.Load(); n > 0 {
		bs.Log.Info("deleted old log segments", "store", u.st.String(), "count", n)
	}
	if n := packed.Load(); n > 0 {
		bs.Log.Info("packed old log segments", "store", u.st.String(), "count", n)
	}
	if deleted.Load()+packed.Load() > 0 && ctx.Err() == nil && (u == bs.storeUpkeep || bs.copying.hasAllChains.Load()) { // the record would hide older ones
		bs.WarnOnce("could not record where the stored log starts"+u.suffix, chain.NoteStarts(ctx, u.st))
	}
	return errors.Join(unpruned, unpacked)
}

// while runs work as long as allowed holds, and logs its progress. allowed runs on another goroutine.
func (bs *Backups) while(ctx context.Context, allowed func() bool, doing string, done *atomic.Int64, work func(context.Context) error) error {
	if !allowed() {
		return context.Canceled
	}
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel()
	watcher.Go(func() {
		defer cancel()
		for said := time.Now(); clock.Sleep(ctx, time.Second) == nil && allowed(); {
			if time.Since(said) >= progressEvery {
				said = time.Now()
				bs.Log.Info("still "+doing, "count", done.Load())
			}
		}
	})
	if err := work(ctx); ctx.Err() == nil {
		return err
	}
	return context.Canceled
}

// showUpkeep keeps status current.
func (bs *Backups) showUpkeep(u *upkeep) {
	bs.Notice("shortened window"+u.suffix, bs.shortenedNotice(u))
	if u == bs.storeUpkeep {
		bs.Notice("unpacked log", bs.unpackedNotice(u))
	}
}
