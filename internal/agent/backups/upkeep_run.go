package backups

import (
	"context"
	"errors"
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

const (
	// progressEvery is how often a long run logs.
	progressEvery = time.Minute
	// spaceSettles is how long a file system may take to count deleted files as free.
	spaceSettles = 5 * time.Second
)

// upkeepRun carries out the decisions of plan.DecideUpkeep in one store.
type upkeepRun struct {
	bs     *Backups
	u      *upkeep
	policy plan.Retention

	current         *retention.Survey // nil: there is none, or log has been deleted since
	expired, spare  int64             // see plan.StoreSpace
	deleted, packed atomic.Int64      // objects of the log
}

// all runs every stage. It returns context.Canceled if the planner has ended one early.
func (r *upkeepRun) all(ctx context.Context) error {
	bs, u := r.bs, r.u
	surveyed, unpruned := r.prune(ctx)
	if surveyed && r.policy.Window > 0 {
		unpruned = errors.Join(unpruned, r.shorten(ctx))
		bs.syncShortening(ctx, u)
	}
	if bs.JobResult("deleting old backups"+u.suffix, unpruned); unpruned != nil {
		u.pruned.makeDue()
	}
	unpacked := r.pack(ctx)
	bs.JobResult("packing the old log"+u.suffix, unpacked)
	if n := r.deleted.Load(); n > 0 {
		bs.Log.Info("deleted old log segments", "store", u.st.String(), "count", n)
	}
	if n := r.packed.Load(); n > 0 {
		bs.Log.Info("packed old log segments", "store", u.st.String(), "count", n)
	}
	if r.deleted.Load()+r.packed.Load() > 0 && ctx.Err() == nil && (u == bs.storeUpkeep || bs.copying.hasAllChains.Load()) { // the record would hide older ones
		bs.WarnOnce("could not record where the stored log starts"+u.suffix, chain.NoteStarts(ctx, u.st))
	}
	return errors.Join(unpruned, unpacked)
}

func (r *upkeepRun) facts(ctx context.Context, stage plan.UpkeepStage) plan.UpkeepFacts {
	f, _ := r.bs.upkeepFacts(ctx, r.u, stage)
	f.Space.Expired, f.Space.Spare = r.expired, r.spare
	return f
}

func (r *upkeepRun) ask(ctx context.Context, stage plan.UpkeepStage) plan.Upkeep {
	return plan.DecideUpkeep(r.facts(ctx, stage))
}

// during runs work for as long as the planner does not say to wait, and logs its progress.
// The planner is asked on another goroutine, so work must not touch u.term.
func (r *upkeepRun) during(ctx context.Context, stage plan.UpkeepStage, work func(context.Context) error) error {
	allowed := func() bool { return r.ask(ctx, stage).Action != plan.UpkeepWait }
	if ctx.Err() != nil || !allowed() {
		return context.Canceled
	}
	doing, done := "still deleting old log segments", &r.deleted
	if stage == plan.UpkeepPacking {
		doing, done = "still packing old log segments", &r.packed
	}
	working, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel()
	watcher.Go(func() {
		defer cancel()
		for said := time.Now(); clock.Sleep(working, time.Second) == nil && allowed(); {
			if time.Since(said) >= progressEvery {
				said = time.Now()
				r.bs.Log.Info(doing+r.u.suffix, "count", done.Load())
			}
		}
	})
	if err := work(working); working.Err() == nil {
		return err
	}
	return context.Canceled
}

// survey makes r.current a survey that no deletion of log has outdated.
func (r *upkeepRun) survey(ctx context.Context) (err error) {
	if r.current == nil {
		if r.current, err = r.bs.survey(ctx, r.u, r.policy); err != nil {
			r.current = nil
		}
	}
	return err
}

// prune deletes what retention no longer keeps. ended is false if it could not list the store, or was stopped.
func (r *upkeepRun) prune(ctx context.Context) (ended bool, err error) {
	var d retention.Deletion
	err = r.during(ctx, plan.UpkeepPruning, func(ctx context.Context) error {
		if err := r.survey(ctx); err != nil {
			return err
		}
		if r.u == r.bs.copyUpkeep {
			d = r.bs.extinct(ctx, r.current)
		} else {
			d = r.current.Decide(ctx)
		}
		return nil
	})
	if err != nil {
		r.u.term.step.extend()
		return false, err
	}
	var expired int64
	err = r.during(ctx, plan.UpkeepPruning, func(ctx context.Context) error {
		err := r.delete(ctx, d)
		if err == nil {
			expired = d.Bytes()
		}
		return errors.Join(err, d.Unread, r.u.pruned.sweep(ctx, backup.Sealed(r.u.st, r.bs.Seal), r.bs.Log))
	})
	r.expired = expired
	return !errors.Is(err, context.Canceled), err
}

// shorten shortens the window by one step, if the planner says so.
func (r *upkeepRun) shorten(ctx context.Context) error {
	u, t := r.u, &r.u.term
	f := r.facts(ctx, plan.UpkeepPruned)
	lack, decision := f.Space.Shortage(f.Now), plan.DecideUpkeep(f)
	if lack == plan.NoShortage {
		return nil
	}
	if time.Since(t.step.until) > time.Hour {
		t.step = backoff{}
	}
	pause := t.step
	pause.extend() // a bucket may count its usage minutes late, so the pauses grow
	defer func() {
		u.refused.Store(false)
		t.step = backoff{pause.pause, time.Now().Add(pause.pause)}
	}()
	if decision.Action != plan.UpkeepShorten {
		return nil
	}
	var step retention.Step
	r.current = nil
	if err := r.during(ctx, plan.UpkeepShortening, func(ctx context.Context) (err error) {
		if err = r.survey(ctx); err == nil {
			step = r.current.Shorten(ctx, decision.Want)
		}
		return err
	}); err != nil {
		return err
	}
	if r.spare = step.Spare; r.ask(ctx, plan.UpkeepSurveyed).Action != plan.UpkeepShorten {
		if lack == plan.DiskIsTight && step.Spare > 0 {
			pause.pause = min(pause.pause, time.Minute)
		}
		return step.Unread
	}
	before, logGone := u.shortened.Load(), r.deleted.Load()
	u.shortened.Store(new(r.bs.shortening(ctx, u).After(step, r.policy.Window))) // first, so that nothing is copied back
	err := r.during(ctx, plan.UpkeepShortening, func(ctx context.Context) error { return r.delete(ctx, step.Deletion) })
	switch r.current = nil; {
	case err != nil && r.deleted.Load() == logGone:
		u.shortened.Store(before)
		return err
	case lack != plan.StoreIsFull:
		pause.pause = spaceSettles
	}
	t.unsaved = true
	return err
}

// delete carries out a deletion from r.current, and keeps the catalog and status true.
func (r *upkeepRun) delete(ctx context.Context, d retention.Deletion) error {
	bs, u, s := r.bs, r.u, r.current
	if d.IsEmpty() {
		return nil
	}
	if len(d.Log) > 0 {
		r.current = nil
	}
	if u == bs.storeUpkeep {
		defer bs.reach.stale.Store(true)
		defer bs.withdraw(ctx, func(b cluster.Backup) bool { return s.Affects(d, b) })()
	}
	err := s.Delete(ctx, d, func(objects int) { r.deleted.Add(int64(objects)) })
	if u == bs.storeUpkeep {
		bs.forget(ctx, d.Snapshots, err)
		bs.copyUpkeep.wanted.Store(true)
	}
	if err != nil {
		return err
	}
	u.freed.Store(true)
	if len(d.Snapshots) > 0 {
		bs.Log.Info("deleted old backups", "store", u.st.String(), "count", len(d.Snapshots))
	}
	return nil
}

func (r *upkeepRun) pack(ctx context.Context) error {
	if r.ask(ctx, plan.UpkeepPacking).Action != plan.UpkeepPack {
		return nil
	}
	err := r.during(ctx, plan.UpkeepPacking, func(ctx context.Context) error {
		if err := r.survey(ctx); err != nil {
			return err
		}
		return r.current.Pack(ctx, r.bs.DataDir, func(segments int) { r.packed.Add(int64(segments)) })
	})
	f := r.facts(ctx, plan.UpkeepPacking)
	if err != nil && f.Space.Shortage(f.Now) == plan.DiskIsTight || r.u.st.IsFull(err) { // else the next try would end the same way
		r.u.refused.Store(true)
	}
	return err
}
