// Package upkeep is the leader's work on a store: it prunes it, frees space in it, and packs its log.
// plan.DecideUpkeep says when.
package upkeep

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	storeLook = 2 * time.Second
	// With a window, upkeep runs firstRun after an election, and every runEvery while the log grows.
	firstRun = time.Minute
	runEvery = 30 * time.Minute
)

// retry is the pause after a failure, and between the runs during a shortage.
var retry = node.Retry{First: 15 * time.Second, Longest: plan.PruneAgain}

// The names of upkeep in status. Those of the second store have a suffix.
const (
	pruneJob = "deleting old backups"
	packJob  = "packing the old log"
)

// Upkeep prunes one store, frees space in it and packs its log. It outlasts a leadership.
type Upkeep struct {
	*node.Node
	Sources
	Room func(context.Context) (reserve.Room, bool) // measures the store
	// Freed is set by each deletion: what did not fit is worth another try. Whoever tries clears it.
	Freed atomic.Bool

	shortenings *shortenings
	st          *store.Store
	suffix      string  // of its names in status
	second      *Upkeep // that of the second store; nil: this is it

	wanted    atomic.Bool                          // a snapshot is new in the store
	refused   atomic.Pointer[plan.Refusals]        // of snapshots; nil: the last one was not refused as full
	shortened atomic.Pointer[retention.Shortening] // nil: not read in this leadership
	held      atomic.Pointer[time.Time]            // no run begins before then

	// Only the job's goroutine uses these.
	pruned pruned
	space  spaceTerm // outlasts a brief loss of leadership; see followSpace
}

// New returns the upkeep of each store. It reads what the last agent knew of shortenings.
func New(n *node.Node, s Sources) (first, second *Upkeep) {
	known := recallShortenings(n)
	second = &Upkeep{Node: n, Sources: s, Room: s.Copy.Room, shortenings: known, st: s.Copy, suffix: " in the second store"}
	return &Upkeep{Node: n, Sources: s, Room: s.Store.Room, shortenings: known, st: s.Store, second: second}, second
}

// Want asks for a run, because a snapshot is new in the store. It ends a Hold.
func (u *Upkeep) Want() {
	u.held.Store(nil)
	u.wanted.Store(true)
}

// Hold lets no run begin until the next Want, or for runEvery.
func (u *Upkeep) Hold() { u.held.Store(new(time.Now().Add(runEvery))) }

// Shortenings returns the recent ones in both stores, by any leader.
func (u *Upkeep) Shortenings() []cluster.Shortening { return u.shortenings.all() }

func (u *Upkeep) isSecond() bool { return u.second == nil }

// task is what the job remembers during one leadership.
type task struct {
	u *Upkeep

	ran, due time.Time // when the last run ended, and when a regular one is next
	after    cause
	retry    node.Backoff // after a failure
	unsaved  bool         // the store lacks Upkeep.shortened
	recorded recordedRules
	window   plan.DelayedWindow

	storesWait time.Time // since when packing waits for the other store
}

// cause is what can start a run by changing.
type cause struct {
	policy  plan.Retention
	tested  string
	logMark string
	mayPack bool
	lasted  bool // a shortage has
}

// Job has no Retry. The space is measured at every poll, and plan.DecideUpkeep says when a failed run is repeated.
func (u *Upkeep) Job() node.Job {
	return node.Job{
		Name:      pruneJob + u.suffix,
		While:     node.IsLeader,
		Pause:     storeLook,
		New:       func() node.Task { return &task{u: u} },
		Otherwise: u.follow,
		Stops:     true,
	}
}

// follow is for a node that does not lead. Another leader may change the store meanwhile.
func (u *Upkeep) follow(ctx context.Context, s *node.Snapshot) {
	u.shortenings.hear(s.Observation.Reports)
	u.followSpace(ctx)
	u.shortened.Store(nil)
	if !u.isSecond() {
		u.Catalog.SetSettled(false)
	}
	u.JobResult(packJob+u.suffix, nil)
	u.Notice(loweredSubject, nil)
	u.show()
}

// Run makes one run, if one is due. It returns the result of pruning; packing reports under its own name.
func (t *task) Run(leading context.Context, s *node.Snapshot) error {
	// Only the stages stop with leadership. What they have deleted must still be measured and recorded.
	u, ctx := t.u, node.BeyondCondition(leading)
	defer u.show()
	u.shortenings.hear(s.Observation.Reports)
	u.space.ledAt = time.Now()
	t.recordRules(ctx)
	defer u.shortenings.journal(ctx, u.Shortened)
	facts, why := t.facts(ctx, plan.UpkeepIdle)
	decision := plan.DecideUpkeep(facts)
	if decision.Action != plan.UpkeepPrune {
		return node.ErrNotDue
	}
	if decision.Thorough {
		u.pruned.makeDue()
	}
	u.Log.Debug("pruning the store", "store", u.st.String(), "reason", decision.Reason)
	u.wanted.Store(false)
	t.after = why
	r := run{u: u, task: t, policy: why.policy, leading: leading}
	unpruned, unpacked := r.all(ctx)
	if err := errors.Join(unpruned, unpacked); errors.Is(err, context.Canceled) {
		u.wanted.Store(true)
	} else {
		t.retry.Note(err, retry)
	}
	t.ran, t.due = time.Now(), time.Now().Add(runEvery)
	u.space.ledAt = t.ran
	u.space.look.Extend(retry)
	return unpruned
}

// show keeps the notices current.
func (u *Upkeep) show() {
	u.Notice("shortened window"+u.suffix, u.shortenedNotice())
	u.Notice("full store"+u.suffix, u.stoppedNotice())
	if !u.isSecond() {
		u.Catalog.ShowVanished()
	}
}
