// Package timeline answers questions about a cluster's past from its snapshots and its log:
// what changed, what a key was, and what filled the database.
//
// Package archive chooses the snapshot and the log, as for a restore. A replay.Follower applies
// them, without building a data directory.
package timeline

import (
	"context"
	"errors"
	"os"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// Target is a point that a person has asked for. The zero Cut is the newest stored state.
type Target struct {
	replay.Cut
	Flag string // that named it, for errors

	checked bool // the caller checks a time after the store's end
}

// Options are all required.
type Options struct {
	Dir      string // for temporary files
	Progress replay.Progress
	Warn     func(text string)
}

// Get calls each for the keys in a range as they were, in order.
func (r *Reader) Get(ctx context.Context, in keytable.Range, at Target, each func(*mvccpb.KeyValue) error) (point cluster.Point, err error) {
	err = r.withState(ctx, at, nil, func(ctx context.Context, f *replay.Follower) error {
		point = f.Point()
		for kv, err := range f.Keys(in) {
			if err == nil {
				err = each(kv)
			}
			if err = errors.Join(err, context.Cause(ctx)); err != nil {
				return err
			}
		}
		return nil
	})
	return point, err
}

// Save writes the keys in a range as they were to a keyfile. afterEnd says that the target is a
// time after everything stored. The caller must then make sure that no later writes exist.
func (r *Reader) Save(ctx context.Context, in keytable.Range, at Target, to *os.File) (point cluster.Point, afterEnd bool, err error) {
	at.checked = true
	err = r.withState(ctx, at, nil, func(ctx context.Context, f *replay.Follower) error {
		point, afterEnd = f.Point(), f.Plan.AfterEnd()
		return keyfile.Write(to, until(ctx, f.Keys(in)))
	})
	return point, afterEnd, err
}

// until ends a stream with its context.
func until(ctx context.Context, keys keyfile.Keys) keyfile.Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		for kv, err := range keys {
			if err = errors.Join(err, context.Cause(ctx)); !yield(kv, err) || err != nil {
				return
			}
		}
	}
}

// Diff calls each for the keys in a range whose value or lease differs between two points, in
// order. The points may be in any order, and no log need lead from one to the other.
func (r *Reader) Diff(ctx context.Context, in keytable.Range, from, to Target, each func(keyfile.Pair) error) (span Span, err error) {
	end, err := r.choose(ctx, to)
	if err != nil {
		return span, err
	}
	before, err := scratch.File(r.Dir)
	if err != nil {
		return span, err
	}
	defer before.Close()
	compare := func(ctx context.Context, f *replay.Follower) error {
		span.To = f.Point()
		for p, err := range keyfile.Join(keyfile.Read(before), until(ctx, f.Keys(in))) {
			if err == nil && !p.Same() {
				err = each(p)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	compared := false
	err = r.withState(ctx, from, nil, func(ctx context.Context, f *replay.Follower) error {
		span.From = f.Point()
		if err := keyfile.Write(before, until(ctx, f.Keys(in))); err != nil {
			return err
		}
		if f.Base().Key != end.Base.Key || f.Passed(stopOf(end)) {
			return nil
		}
		compared = true // one download serves both points
		if err := reach(ctx, f, end); err != nil {
			return to.explain(r.archive.Explain(ctx, end, err))
		}
		return compare(ctx, f)
	})
	if err == nil && !compared {
		err = r.withState(ctx, to, nil, compare)
	}
	return span, err
}

// withState gives use the keys at a point. It stops before temporary files fill the disk.
func (r *Reader) withState(ctx context.Context, at Target, watch watcher, use func(context.Context, *replay.Follower) error) error {
	return backup.Sparing(ctx, r.Dir, func(ctx context.Context) error {
		f, err := r.open(ctx, at, watch)
		if err != nil {
			return err
		}
		defer f.Close()
		return use(ctx, f)
	})
}
