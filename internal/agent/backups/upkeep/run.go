package upkeep

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// progressEvery is how often a long run logs.
const progressEvery = time.Minute

// run carries out the decisions of plan.DecideUpkeep in one store.
type run struct {
	u       *Upkeep
	task    *task
	policy  plan.Retention
	leading context.Context // ends with leadership, and ends the work of a stage

	current         *retention.Survey // nil: there is none, or something has been deleted since
	deleted, packed atomic.Int64      // objects of the log
}

// all runs every stage. A result is context.Canceled if the planner or the runner has ended that stage early.
func (r *run) all(ctx context.Context) (unpruned, unpacked error) {
	u := r.u
	surveyed, unpruned := r.prune(ctx)
	if surveyed && r.policy.Window > 0 {
		unpruned = errors.Join(unpruned, r.shorten(ctx))
		r.task.syncShortening(ctx)
	}
	if unpruned != nil {
		u.pruned.makeDue()
	} else {
		u.JobResult(pruneJob+u.suffix, nil) // now, because packing may take hours
	}
	unpacked = r.pack(ctx)
	u.JobResult(packJob+u.suffix, unpacked)
	if n := r.deleted.Load(); n > 0 {
		u.Log.Info("deleted old log segments", "store", u.st.String(), "count", n)
	}
	if n := r.packed.Load(); n > 0 {
		u.Log.Info("packed old log segments", "store", u.st.String(), "count", n)
	}
	hasChanged := r.deleted.Load()+r.packed.Load() > 0
	hasAllChains := !u.isSecond() || u.Stores.CopyHasAllChains() // else the record would hide older ones
	if hasChanged && hasAllChains && ctx.Err() == nil {
		u.WarnOnce("could not record where the stored log starts"+u.suffix, chain.NoteStarts(ctx, u.st))
	}
	return unpruned, unpacked
}

func (r *run) ask(ctx context.Context, stage plan.UpkeepStage) plan.Upkeep {
	facts, _ := r.task.facts(ctx, stage)
	return plan.DecideUpkeep(facts)
}

// during runs work while this node leads and the planner does not say to wait. It logs the progress.
// The planner is asked on another goroutine, so work must touch neither the task nor u.space.
func (r *run) during(ctx context.Context, stage plan.UpkeepStage, work func(context.Context) error) error {
	allowed := func() bool { return r.ask(ctx, stage).Action != plan.UpkeepWait }
	if r.leading.Err() != nil || !allowed() {
		return context.Canceled
	}
	doing, done := "still deleting old log segments", &r.deleted
	if stage == plan.UpkeepPacking {
		doing, done = "still packing old log segments", &r.packed
	}
	working, cancel := context.WithCancel(r.leading)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel()
	watcher.Go(func() {
		defer cancel()
		for said := time.Now(); clock.Sleep(working, time.Second) == nil && allowed(); {
			if time.Since(said) >= progressEvery {
				said = time.Now()
				r.u.Log.Info(doing+r.u.suffix, "count", done.Load())
			}
		}
	})
	if err := work(working); working.Err() == nil {
		return err
	}
	return context.Canceled
}

// survey renews r.current if a deletion has outdated it.
func (r *run) survey(ctx context.Context) error {
	if r.current != nil {
		return nil
	}
	s, err := r.u.survey(ctx, r.policy)
	if err == nil {
		r.current = s
	}
	return err
}

// expired returns what retention no longer keeps.
func (r *run) expired(ctx context.Context) (retention.Deletion, error) {
	if err := r.survey(ctx); err != nil {
		return retention.Deletion{}, err
	}
	if !r.u.isSecond() {
		return r.current.Decide(ctx), nil
	}
	pinning := *r.current // extinct adds pins, which must not hold when the copy is full
	pinning.Pinned = slices.Clone(pinning.Pinned)
	return r.u.extinct(ctx, &pinning), nil
}

// prune deletes what has expired. ended is false if it could not list the store, or was stopped.
func (r *run) prune(ctx context.Context) (ended bool, err error) {
	var d retention.Deletion
	if err := r.during(ctx, plan.UpkeepPruning, func(ctx context.Context) (err error) {
		d, err = r.expired(ctx)
		return err
	}); err != nil {
		return false, err
	}
	space := &r.u.space
	space.disk.Surveyed(r.current.Size())
	err = r.delete(ctx, plan.UpkeepPruning, d)
	if err == nil && space.hasStopped && !d.IsEmpty() {
		space.freedAt = time.Now()
	}
	unswept := r.during(ctx, plan.UpkeepPruning, func(ctx context.Context) error {
		return r.u.pruned.sweep(ctx, backup.Sealed(r.u.st, r.u.Seal), r.u.Log)
	})
	err = errors.Join(err, d.Unread, unswept)
	return !errors.Is(err, context.Canceled), err
}

// delete carries out a deletion from r.current.
func (r *run) delete(ctx context.Context, stage plan.UpkeepStage, d retention.Deletion) error {
	if d.IsEmpty() {
		return nil
	}
	s, disk := r.current, &r.u.space.disk
	r.current = nil
	disk.Freeing(time.Now(), d.Bytes())
	err := r.during(ctx, stage, func(ctx context.Context) error { return r.deleteFrom(ctx, s, d) })
	if err != nil {
		disk.NotFreed(d.Bytes())
	}
	return err
}

// deleteFrom keeps the catalog and status true.
func (r *run) deleteFrom(ctx context.Context, s *retention.Survey, d retention.Deletion) error {
	u := r.u
	if !u.isSecond() {
		defer u.Withdraw(ctx, func(b cluster.Backup) bool { return s.Affects(d, b) })()
	}
	err := s.Delete(ctx, d, func(objects int) { r.deleted.Add(int64(objects)) })
	if !u.isSecond() {
		u.Catalog.Forget(ctx, d.Snapshots, err)
		u.second.wanted.Store(true)
	}
	if err != nil {
		return err
	}
	u.Freed.Store(true)
	if len(d.Snapshots) > 0 {
		u.Log.Info("deleted old backups", "store", u.st.String(), "count", len(d.Snapshots))
	}
	return nil
}

func (r *run) pack(ctx context.Context) error {
	if r.ask(ctx, plan.UpkeepPacking).Action != plan.UpkeepPack {
		r.u.space.packs = plan.Refusals{}
		return nil
	}
	err := r.during(ctx, plan.UpkeepPacking, func(ctx context.Context) error {
		if err := r.survey(ctx); err != nil {
			return err
		}
		return r.current.Pack(ctx, r.u.DataDir, func(segments int) { r.packed.Add(int64(segments)) })
	})
	if space := &r.u.space; r.u.st.IsFull(err) {
		space.packs = space.packs.Add(time.Now())
	} else {
		space.packs = plan.Refusals{}
	}
	return err
}
