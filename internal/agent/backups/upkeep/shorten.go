package upkeep

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// shorten shows the planner how the window could give way, and takes the step that it chooses.
func (r *run) shorten(ctx context.Context) error {
	t := &r.u.space
	facts, _ := r.task.facts(ctx, plan.UpkeepPruned)
	isShort := facts.Space.IsShort()
	var steps []plan.WindowStep
	if isShort {
		if err := r.during(ctx, plan.UpkeepPruning, func(ctx context.Context) error {
			regular, err := r.expired(ctx)
			if err == nil {
				steps, err = r.current.Steps(ctx, regular)
			}
			return err
		}); err != nil {
			return err
		}
		t.disk.Surveyed(r.current.Size())
		facts, _ = r.task.facts(ctx, plan.UpkeepPruned)
		if all := r.current.Snapshots; len(all) > 0 {
			facts.Space.SnapshotAt = slices.MaxFunc(all, cluster.CompareBackups).At
		}
	}
	facts.Space.Steps = steps
	if t.kept == 0 { // this leader has not surveyed the store before
		facts.Space.Kept = facts.Space.Disk.Size
	}
	t.kept = facts.Space.SizeToKeep()
	facts.Space.Kept = t.kept

	decision := plan.DecideUpkeep(facts)
	if decision.Action != plan.UpkeepShorten {
		if isShort {
			t.keptWhy = decision.Reason
		}
		return nil
	}
	return r.take(ctx, decision)
}

// take carries out a step, and records it if anything was deleted.
func (r *run) take(ctx context.Context, decision plan.Upkeep) error {
	u, step := r.u, decision.Step
	d := r.current.Shortened(ctx, step)
	before, logGone := u.shortened.Load(), r.deleted.Load()
	record := u.Shortening(ctx).After(step, d, r.policy.Window)
	u.shortened.Store(&record) // first, so that nothing is copied back
	err := r.delete(ctx, plan.UpkeepShortening, d)
	if err != nil && r.deleted.Load() == logGone && !r.mayHaveDeleted(ctx, d, err) {
		u.shortened.Store(before)
		return err
	}
	r.task.unsaved = true
	u.space.look, u.space.keptWhy = node.Backoff{}, ""
	made := cluster.Shortening{Store: u.st.String(), Epoch: plan.OwnCharter(u.Latest().Observation).Epoch, At: time.Now().UTC(),
		From: step.From, To: step.To, Lost: step.Lost, Bytes: step.Bytes, Reason: decision.Reason}
	if made.OnlyThins() {
		u.Log.Info("thinned the snapshots of the backup window; every second can still be restored",
			"store", made.Store, "bytes", made.Bytes, "reason", made.Reason)
	} else {
		u.Log.Warn("shortened the backup window: " + made.String())
	}
	u.shortenings.add(made)
	return err
}

// mayHaveDeleted reports that a snapshot may be gone although its deletion failed.
func (r *run) mayHaveDeleted(ctx context.Context, d retention.Deletion, failure error) bool {
	isGone := func(b cluster.Backup) bool {
		_, err := r.u.st.Size(ctx, b.Key)
		return errors.Is(err, store.ErrNotFound)
	}
	return errors.Is(failure, context.Canceled) || slices.ContainsFunc(d.Snapshots, isGone)
}
