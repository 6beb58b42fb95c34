package backups

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	storeLook = 2 * time.Second
	// With a window, upkeep runs firstUpkeep after an election, and every upkeepEvery while the log grows.
	firstUpkeep = time.Minute
	upkeepEvery = 30 * time.Minute
	freeEvery   = plan.PruneAgain
)

// upkeepRetry is the pause after a failure, and between the runs during a shortage.
var upkeepRetry = node.Retry{First: 15 * time.Second, Longest: freeEvery}

// The names of upkeep in status. Those of the second store have a suffix.
const (
	pruneJob = "deleting old backups"
	packJob  = "packing the old log"
)

// upkeep prunes one store, frees space in it and packs its log. It outlasts a leadership.
type upkeep struct {
	*node.Node
	*Parts
	stores        *stores
	catalog       *catalog
	reach         *logReach
	proofs        *proofs
	shortenings   *shortenings
	snapshotsFail func() bool // the last one that this leader ordered has failed

	st     *store.Store
	suffix string // of its names in status
	room   func(context.Context) (reserve.Room, bool)
	second *upkeep // that of the second store; nil: this is it

	wanted    atomic.Bool                          // a snapshot is new in the store
	refused   atomic.Pointer[plan.Refusals]        // of snapshots; nil: the last one was not refused as full
	freed     atomic.Bool                          // what did not fit is worth another try
	shortened atomic.Pointer[retention.Shortening] // nil: not read in this leadership
	held      atomic.Pointer[time.Time]            // no run begins before then

	// Only the job's goroutine uses these.
	pruned pruned
	space  spaceTerm // outlasts a brief loss of leadership; see followSpace
}

func (u *upkeep) isSecond() bool { return u.second == nil }

// upkeepTask is what the job remembers during one leadership.
type upkeepTask struct {
	u *upkeep

	ran, due time.Time // when the last run ended, and when a regular one is next
	after    upkeepCause
	retry    node.Backoff // after a failure
	unsaved  bool         // the store lacks upkeep.shortened
	recorded recordedRules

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

// upkeepJob has no Retry. The space is measured at every poll, and plan.DecideUpkeep says when a failed run is repeated.
func upkeepJob(u *upkeep) node.Job {
	return node.Job{
		Name:      pruneJob + u.suffix,
		While:     node.IsLeader,
		Pause:     storeLook,
		New:       func() node.Task { return &upkeepTask{u: u} },
		Otherwise: u.follow,
		Stops:     true,
	}
}

// follow is for a node that does not lead. Another leader may change the store meanwhile.
func (u *upkeep) follow(ctx context.Context, s *node.Snapshot) {
	u.shortenings.hear(s.Observation.Reports)
	u.followSpace(ctx)
	u.shortened.Store(nil)
	if !u.isSecond() {
		u.catalog.setSettled(false)
	}
	u.JobResult(packJob+u.suffix, nil)
	u.show(nil)
}

// Run makes one run, if one is due. It returns the result of pruning; packing reports under its own name.
func (t *upkeepTask) Run(leading context.Context, s *node.Snapshot) error {
	// Only the stages stop with leadership. What they have deleted must still be measured and recorded.
	u, ctx := t.u, node.BeyondCondition(leading)
	defer func() { u.show(t.unpackedNotice()) }()
	u.shortenings.hear(s.Observation.Reports)
	u.space.ledAt = time.Now()
	t.recordRules(ctx)
	defer u.shortenings.journal(ctx, u.Shortened)
	facts, cause := t.facts(ctx, plan.UpkeepIdle)
	decision := plan.DecideUpkeep(facts)
	if decision.Action != plan.UpkeepPrune {
		return node.ErrNotDue
	}
	if decision.Thorough {
		u.pruned.makeDue()
	}
	u.Log.Debug("pruning the store", "store", u.st.String(), "reason", decision.Reason)
	u.wanted.Store(false)
	t.after = cause
	run := upkeepRun{u: u, task: t, policy: cause.policy, leading: leading}
	unpruned, unpacked := run.all(ctx)
	if err := errors.Join(unpruned, unpacked); errors.Is(err, context.Canceled) {
		u.wanted.Store(true)
	} else {
		t.retry.Note(err, upkeepRetry)
	}
	t.ran, t.due = time.Now(), time.Now().Add(upkeepEvery)
	u.space.ledAt = t.ran
	u.space.look.Extend(upkeepRetry)
	return unpruned
}

// show keeps the notices current. unpacked is that of unpackedNotice, or nil.
func (u *upkeep) show(unpacked error) {
	u.Notice("shortened window"+u.suffix, u.shortenedNotice())
	u.Notice("full store"+u.suffix, u.stoppedNotice())
	if !u.isSecond() {
		u.Notice("unpacked log", unpacked)
		u.catalog.showVanished()
	}
}

// unpackedNotice names the members that have held up packing for long.
func (t *upkeepTask) unpackedNotice() error {
	packs := t.u.Deltas && t.after.policy.Window > 0
	if !packs || t.agentsWait.IsZero() || time.Since(t.agentsWait) < plan.PackPatience {
		return nil
	}
	if why := plan.PackingWaits(t.u.Latest().Observation, time.Since(t.agentsWait)); why != "" {
		return fmt.Errorf("the old log is not packed, because %s", why)
	}
	return nil
}
