package agents

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
)

// builder implements agent.Builder without child processes. The clock of a bubble stands still
// while a goroutine waits for a child, and a child may wait for a slow store.
type builder struct{}

// Build restores the snapshot as the product does, and applies the log with etcd's own applier.
func (builder) Build(ctx context.Context, src replay.Source, p replay.Plan, _ replay.Progress, into backup.Target) (replay.Result, error) {
	r := replay.Result{Plan: p, Index: p.Base.Index, Revision: p.Base.Revision}
	var amend backup.Amendment
	if p.Segments > 0 {
		amend.Do = func(ctx context.Context, db string) error {
			a, err := replay.Open(db)
			if err != nil {
				return err
			}
			from := a.Index()
			err = applyLog(ctx, a, src, p)
			r.Index, r.Revision, r.Entries = a.Index(), a.Revision(), int(a.Index()-from)
			return errors.Join(err, a.Close())
		}
	}
	err := backup.RestoreAll(ctx, src.Store, p.Base, amend, into)
	if err == nil && p.Cut.Revision > 0 && p.Cut.Revision != r.Revision {
		err = fmt.Errorf("the restore reaches revision %d, not %d: %w", r.Revision, p.Cut.Revision, replay.ErrNothing)
	}
	return r, err
}

func applyLog(ctx context.Context, a *replay.Applier, src replay.Source, p replay.Plan) error {
	for segment, err := range src.Log.Walk(ctx, p.From, p.Last.Number) {
		if err != nil {
			return err
		}
		for _, e := range segment.Entries {
			if p.Cut.Index > 0 && a.Index() >= p.Cut.Index || p.Cut.Revision > 0 && a.Revision() >= p.Cut.Revision {
				return nil
			}
			if err := a.Apply(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// SeedFromSurvivor has the model etcd apply the survivor's log.
func (builder) SeedFromSurvivor(ctx context.Context, s backup.Survivor) error {
	s.Replay = applyCommitted
	return backup.SeedFromSurvivor(ctx, s)
}

// applyCommitted leaves out the entries above the WAL's commit index, as --force-new-cluster does.
func applyCommitted(_ context.Context, dataDir string) error {
	w, saved, err := openWAL(dataDir)
	if err != nil {
		return err
	}
	defer w.Close()
	db, err := openDatabase(dataDir)
	if err != nil {
		return err
	}
	for _, e := range saved.entries {
		if e.GetIndex() > db.applied && e.GetIndex() <= saved.state.GetCommit() {
			db.apply(e)
		}
	}
	return errors.Join(db.commit(), db.file.Close())
}
