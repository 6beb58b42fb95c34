package timeline

import (
	"cmp"
	"context"
	"errors"
	"os"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// Diff calls each for the keys in a range whose value or lease differs between two points, in
// order. The points may be in any order, and no log need lead from one to the other.
func (r *Reader) Diff(ctx context.Context, in keytable.Range, from, to Target, each func(keyfile.Pair) error) (Span, error) {
	before, err := scratch.File(r.Dir)
	changes, failed := scratch.File(r.Dir)
	defer before.Close()
	defer changes.Close()
	if err = errors.Join(err, failed); err != nil {
		return Span{}, err
	}
	if from, err = r.notBeforeSnapshots(ctx, from); err != nil {
		return Span{}, err
	}
	d := &diff{Reader: r, in: in, before: before, changes: changes}
	if err := d.read(ctx, from, to); err != nil {
		return d.Span, err
	}
	if d.backward {
		d.From, d.To = d.To, d.From
	}
	if !d.matched {
		r.warnNoKey(in, "at either point")
	}
	for p, err := range keyfile.Join(keyfile.Read(before), until(ctx, keyfile.Read(changes))) {
		if err == nil && p.New != nil {
			if p.New.Version == 0 {
				p.New = nil
			}
			if d.backward {
				p.Old, p.New = p.New, p.Old
			}
			err = each(p)
		}
		if err != nil {
			return d.Span, err
		}
	}
	return d.Span, nil
}

// diff keeps a comparison in files until both states are checked.
type diff struct {
	*Reader
	Span
	in      keytable.Range
	before  *os.File // the keys at the first point, or at least those that differ
	changes *os.File // those that differ at the second; a deleted one has Version 0
	matched bool     // the range has a key at one of the points
	// backward says that the second point is read first, because it is the earlier one.
	backward bool
}

func (d *diff) read(ctx context.Context, from, to Target) error {
	end, err := d.choose(ctx, to)
	if err == nil {
		err = to.explain(d.CheckNewest(ctx, to.Cut, end))
	}
	if err != nil {
		return err
	}
	if isAfter(from.Cut, end) {
		start, err := d.choose(ctx, from)
		if d.backward = err == nil && start.Base.Key == end.Base.Key; d.backward {
			if err := d.CheckNewest(ctx, from.Cut, start); err != nil {
				return from.explain(err)
			}
			from, to, end = to, from, start
		}
	}
	compared := false
	err = d.withState(ctx, from, nil, func(ctx context.Context, f *replay.Follower) error {
		d.From, d.matched = f.Point(), f.Holds(d.in)
		if f.Base().Key != end.Base.Key || f.Passed(stopOf(end)) {
			return keyfile.Write(d.before, until(ctx, f.Keys(d.in)))
		}
		compared = true // one download serves both points, and only the keys that were written are read
		first := f.Copy()
		if err := d.reach(ctx, f, end); err != nil {
			return to.explain(d.archive.Explain(ctx, end, err))
		}
		if err := keyfile.Write(d.before, until(ctx, first.KeysUnlike(f.Table, d.in))); err != nil {
			return err
		}
		return d.compare(ctx, f, first)
	})
	if err == nil && !compared {
		err = d.withState(ctx, to, nil, func(ctx context.Context, f *replay.Follower) error { return d.compare(ctx, f, nil) })
	}
	return err
}

// isAfter reports that a cut is probably after the end of a plan. Only the speed depends on it.
func isAfter(c replay.Cut, p replay.Plan) bool {
	switch {
	case c.Revision > 0:
		return c.Revision > cmp.Or(p.Cut.Revision, p.Last.Revision, p.Base.Revision)
	case c.Index > 0:
		return c.Index > cmp.Or(p.Cut.Index, p.End())
	case !c.Time.IsZero():
		return c.Time.After(cmp.Or(p.Cut.Time, p.Reaches()))
	}
	return c.Name == "" && p.Cut != replay.Cut{}
}

// compare leaves out the keys that f shares with first, if that is set.
func (d *diff) compare(ctx context.Context, f *replay.Follower, first *keytable.Table) error {
	d.To, d.matched = f.Point(), d.matched || f.Holds(d.in)
	return keyfile.Write(d.changes, func(yield func(*mvccpb.KeyValue, error) bool) {
		for p, err := range keyfile.Join(keyfile.Read(d.before), until(ctx, f.KeysUnlike(first, d.in))) {
			if err == nil && p.Same() {
				continue
			}
			if p.New == nil {
				p.New = &mvccpb.KeyValue{Key: p.Old.GetKey()}
			}
			if !yield(p.New, err) {
				return
			}
		}
	})
}
