package recovery

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/raftlog"
)

// A fatal entry is found by trying, so that it works with any etcd: a restore crashes with the
// entry, and succeeds without it.

// firstFatal returns the first entry after applied, and up to last, at which try fails with crash.
// It returns 0 if there is none, or if try crashes without any of them. Little is written after
// such an entry, so the search starts at the end.
func firstFatal(applied, last uint64, crash error, try func(last uint64) error) (uint64, error) {
	if last <= applied {
		return 0, nil
	}
	if err := try(last); !errors.Is(err, crash) {
		return 0, err
	}
	good, tested := applied, false
	for step := uint64(1); last > good+1 || !tested; step *= 2 {
		next := good + (last-good)/2
		if !tested {
			next = last - min(step, last-good)
		}
		switch err := try(next); {
		case err == nil:
			good, tested = next, true
		case !errors.Is(err, crash):
			return 0, err
		case next == applied:
			return 0, nil
		default:
			last = next
		}
	}
	return last, nil
}

// describeFatal describes the first of these entries, and counts the writes among the others.
func describeFatal(epoch cluster.Epoch, entries iter.Seq2[*raftpb.Entry, error]) (f cluster.FatalEntry, err error) {
	for e, err := range entries {
		switch {
		case err != nil:
			return cluster.FatalEntry{}, err
		case f.Index == 0:
			f = cluster.FatalEntry{Epoch: epoch, Term: e.GetTerm(), Index: e.GetIndex(), Request: raftlog.Describe(e)}
		case raftlog.EffectOf(e) != raftlog.NoEffect:
			f.Later++
		}
	}
	return f, nil
}

// inScratch gives do a target for a restore that is thrown away.
func (rc *Recovery) inScratch(do func(work string, t backup.Target) error) error {
	work, err := rc.WorkDir()
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	return do(work, backup.ScratchTarget(filepath.Join(work, "restored")))
}

// fatalInStore searches the log of a restore that has crashed.
func (rc *Recovery) fatalInStore(ctx context.Context, seed cluster.Seed) (none cluster.FatalEntry, err error) {
	rc.Log.Info("looking for the entry on which etcd crashes", "backup", seed.Backup)
	b, err := backup.Seeded(ctx, rc.Sealed(), seed)
	if err != nil {
		return none, err
	}
	index, err := firstFatal(max(b.Index, 1), cmp.Or(seed.Rewind.Index, seed.Log.Index), replay.ErrUnreplayable, func(last uint64) error {
		seed.Rewind = cluster.Rewind{Index: last}
		return rc.inScratch(func(_ string, t backup.Target) error {
			_, err := rc.buildSeed(ctx, seed, t)
			return err
		})
	})
	if err != nil || index == 0 {
		return none, err
	}
	st := rc.archive()
	b.Index = index - 1
	rest, err := replay.Fixed(ctx, st.Source(), b, seed.Log)
	if err != nil {
		return none, err
	}
	return describeFatal(b.Epoch, st.Log.Entries(ctx, rest.From, rest.Last.Number, index))
}

// fatalInData searches a data directory that nothing writes.
func (rc *Recovery) fatalInData(ctx context.Context, dir string, epoch cluster.Epoch, argv []string) (none cluster.FatalEntry, err error) {
	wal, err := raftlog.ReadStopped(datadir.ToWALDir(dir))
	applied, _, failed := etcd.Position(dir)
	if err = cmp.Or(err, failed); err != nil || len(wal.Marks) == 0 {
		return none, err
	}
	last := wal.Marks[len(wal.Marks)-1].Index
	index, err := firstFatal(max(applied, 1), last, backup.ErrCrashed, func(last uint64) error {
		return rc.inScratch(func(work string, t backup.Target) error {
			return rc.Builder.SeedFromSurvivor(ctx, backup.Survivor{Etcd: argv, DataDir: dir, Scratch: filepath.Join(work, "replay"), Target: t, Last: last})
		})
	})
	if err != nil || index == 0 {
		return none, err
	}
	f, err := describeFatal(epoch, wal.Entries(index, last))
	f.Node = rc.Name
	return f, err
}
