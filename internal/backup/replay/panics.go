package replay

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// mostPanics bounds Panics, because each one costs a copy of the database.
const mostPanics = 16

// Panics applies the entries after a database's last one to copies of it in dir. It returns those on
// which the built-in etcd panics, each time going on without the entry.
func Panics(ctx context.Context, db, dir string, entries []*raftpb.Entry) (all []cluster.FatalEntry, err error) {
	entries = slices.Clone(entries)
	for range mostPanics {
		applied, err := applyToCopy(ctx, db, filepath.Join(dir, "db"), entries)
		i := slices.IndexFunc(entries, func(e *raftpb.Entry) bool { return e.GetIndex() == applied+1 })
		if err == nil || i < 0 || errors.Is(err, errCrashed) || !strings.Contains(err.Error(), panicked) {
			return all, err // after errCrashed the worker has not said where it was
		}
		all = append(all, cluster.FatalEntry{Term: entries[i].GetTerm(), Index: entries[i].GetIndex()})
		entries[i] = &raftpb.Entry{Term: entries[i].Term, Index: entries[i].Index}
	}
	return all, nil
}

func applyToCopy(ctx context.Context, db, name string, entries []*raftpb.Entry) (applied uint64, err error) {
	defer os.Remove(name)
	if err := copyDB(ctx, name, db); err != nil {
		return 0, err
	}
	w, err := startWorker(ctx, opening{DB: name})
	if err != nil {
		return 0, err
	}
	defer w.stop()
	if err = w.apply(chain.Segment{Entries: entries}); err == nil {
		err = w.settle(0)
	}
	return w.at.Index, err
}
