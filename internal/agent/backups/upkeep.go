package backups

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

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
	// The pause after a failure doubles from upkeepRetry to freeEvery.
	upkeepRetry = 15 * time.Second
	freeEvery   = plan.PruneAgain
)

// upkeep is the leader's background job for one store. It prunes, frees space and packs.
type upkeep struct {
	st     *store.Store
	suffix string // of its names in status
	room   func(context.Context) (reserve.Room, bool)

	wanted    atomic.Bool                          // a snapshot is new in the store
	refused   atomic.Pointer[plan.Refusals]        // of snapshots; nil: the last one was not refused as full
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
	retry    backoff // after a failure
	unsaved  bool    // the store lacks upkeep.shortened
	recorded recordedRules

	space spaceTerm

	agentsWait, storesWait time.Time // since when packing waits for each
}

// upkeepCause is what can start a run by changing.
type upkeepCause struct {
	policy  plan.Retention
	tested  string
	logMark string
	mayPack bool
	lasted  bool // a shortage has
}

type backoff struct {
	pause time.Duration
	until time.Time
}

func (b *backoff) extend() {
	b.pause = min(max(2*b.pause, upkeepRetry), freeEvery)
	b.until = time.Now().Add(b.pause)
}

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
	bs.shortenings.hear(bs.Latest().Observation.Reports)
	if !bs.Latest().Report.Keeper {
		*t = upkeepTerm{space: t.space}
		bs.followSpace(ctx, u)
		u.settled.Store(false)
		u.shortened.Store(nil)
		return
	}
	t.space.ledAt = time.Now()
	bs.recordRules(ctx, u)
	defer bs.shortenings.journal(ctx, bs.Shortened)
	facts, cause := bs.upkeepFacts(ctx, u, plan.UpkeepIdle)
	decision := plan.DecideUpkeep(facts)
	if decision.Action != plan.UpkeepPrune {
		return
	}
	if decision.Thorough {
		u.pruned.makeDue()
	}
	bs.Log.Debug("pruning the store", "store", u.st.String(), "reason", decision.Reason)
	u.wanted.Store(false)
	t.after = cause
	run := upkeepRun{bs: bs, u: u, policy: cause.policy}
	switch err := run.all(ctx); {
	case err == nil:
		t.retry = backoff{}
	case errors.Is(err, context.Canceled):
		u.wanted.Store(true)
	default:
		t.retry.extend()
	}
	t.ran, t.due = time.Now(), time.Now().Add(upkeepEvery)
	t.space.ledAt = t.ran
	t.space.look.extend()
}

// showUpkeep keeps status current.
func (bs *Backups) showUpkeep(u *upkeep) {
	bs.Notice("shortened window"+u.suffix, bs.shortenedNotice(u))
	bs.Notice("full store"+u.suffix, u.stoppedNotice())
	if u == bs.storeUpkeep {
		bs.Notice("unpacked log", bs.unpackedNotice(u))
	}
}
