package salvage

import (
	"context"
	"os"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// An entry on which etcd crashes would end every reading of the history, so it is left out.

func (u *Uploader) isFatal(e *raftpb.Entry) bool {
	return slices.ContainsFunc(u.Fatal, func(f cluster.FatalEntry) bool { return f.Is(e.GetTerm(), e.GetIndex()) })
}

// confirmed is the last entry that may count as acknowledged. None after a fatal one does.
func (u *Uploader) confirmed() uint64 {
	last := max(u.wal.Commit, u.applied)
	for _, f := range u.Fatal {
		if u.wal.Holds(f.Index, f.Index) && f.Is(u.wal.Mark(f.Index).Term, f.Index) {
			last = min(last, f.Index-1)
		}
	}
	return last
}

// FindFatal tries the entries that the member's database has not applied, in a directory from workDir.
// It returns what it has found also with an error. Plain puts need no trial.
func (u *Uploader) FindFatal(ctx context.Context, workDir func() (string, error)) (found []cluster.FatalEntry, err error) {
	if u.revision == 0 || !u.wal.Holds(u.applied+1, u.last) || !slices.ContainsFunc(u.wal.Marks, func(m raftlog.Mark) bool {
		return m.Index > u.applied && m.Effect != raftlog.NoEffect && m.Effect != raftlog.MakesRevision
	}) {
		return nil, nil
	}
	entries, err := collect(u.wal.Entries(u.applied+1, u.last))
	if err != nil {
		return nil, err
	}
	dir, err := workDir()
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	db := datadir.ToBackendFileName(u.Dir)
	if info, err := os.Stat(db); err == nil {
		if err := reserve.CheckScratch(dir, info.Size()); err != nil {
			return nil, err
		}
	}
	err = backup.Sparing(ctx, dir, func(ctx context.Context) (err error) {
		found, err = replay.Panics(ctx, db, dir, entries)
		return err
	})
	return found, err
}
