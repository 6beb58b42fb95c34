package timeline

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// ErrOrder marks a start that is after the end.
var ErrOrder = errors.New("the start is after the end")

// Listener receives a history, oldest first.
type Listener interface {
	// Change is called for each put and delete in the range, and Revision after the last one of
	// each revision. deleted counts all keys that the revision deletes, outside the range too.
	Change(keytable.Change)
	Revision(at cluster.Point, origin replay.Origin, deleted int) error
	// Jump says that the stored log does not lead from one point to the next: a part is missing,
	// or a new epoch or history began.
	Jump(from, to cluster.Point) error
}

// Span is the part of the history that was read: the changes after From, up to To.
type Span struct {
	From cluster.Point `json:"from"`
	To   cluster.Point `json:"to"`
}

// Log tells l of each change in a range after from, up to and including to. With a nil from it
// begins with the oldest stored log, and reports each gap as a Jump. With a from, a gap within
// one history is an error.
func (r *Reader) Log(ctx context.Context, in keytable.Range, from *Target, to Target, l Listener) (span Span, err error) {
	err = backup.Sparing(ctx, r.Dir, func(ctx context.Context) (err error) {
		span, err = r.log(ctx, in, from, to, l)
		return err
	})
	return span, err
}

func (r *Reader) log(ctx context.Context, in keytable.Range, from *Target, to Target, l Listener) (Span, error) {
	end, err := r.choose(ctx, to)
	if err != nil {
		return Span{}, err
	}
	first, last, stop := replay.Line{}, replay.LineOf(end.Base), stopOf(end)
	if from != nil {
		start, err := r.choose(ctx, *from)
		if err != nil {
			return Span{}, err
		}
		first = replay.LineOf(start.Base)
	}
	histories, err := r.stretches(ctx, first, last) // before any keys take memory
	if err != nil {
		return Span{}, err
	}
	w := &walk{Reader: r, in: in, listener: l, strict: from != nil}
	defer w.close()
	if from != nil {
		if w.follower, err = r.open(ctx, *from, nil); err != nil {
			return Span{}, err
		}
		w.Span, w.reached = Span{w.follower.Point(), w.follower.Point()}, w.follower.Index()
		inOrder := to.Cut == replay.Cut{} || !from.Time.IsZero() && !from.Time.After(to.Time)
		if !inOrder && (last.Before(first) || first == last && w.follower.Passed(stop)) {
			return Span{}, fmt.Errorf("%w: --%s is %s, and --%s is %s", ErrOrder, from.Flag, from.Cut, to.Flag, to.Cut)
		}
	}
	for _, plans := range histories {
		until := replay.Cut{}
		if replay.LineOf(plans[0].Base) == last {
			until = stop
		}
		if err := w.along(ctx, plans, until); err != nil {
			return w.Span, err
		}
	}
	err = w.finish(end)
	return w.Span, err
}

// stopOf is the index or revision at which a plan ends.
func stopOf(p replay.Plan) replay.Cut {
	if p.Cut.Index > 0 || p.Cut.Revision > 0 {
		return replay.Cut{Index: p.Cut.Index, Revision: p.Cut.Revision}
	}
	return replay.Cut{Index: p.End()}
}

// walk reads the stored log in stretches. A stretch is a snapshot and the unbroken log after it.
type walk struct {
	*Reader
	Span
	in       keytable.Range
	listener Listener
	strict   bool
	follower *replay.Follower // of the current stretch, or nil
	reached  uint64           // the last index that was read in the history of Span.To
}

func (w *walk) close() {
	if w.follower != nil {
		_ = w.follower.Close() // only temporary files
		w.follower = nil
	}
}

func (w *walk) isIn(line replay.Line) bool {
	return line == replay.Line{Epoch: w.To.Epoch, History: w.To.History}
}

// along reads the stretches of one history, up to stop.
func (w *walk) along(ctx context.Context, plans []replay.Plan, stop replay.Cut) error {
	line := replay.LineOf(plans[0].Base)
	if !w.isIn(line) {
		w.reached = 0
	}
	for {
		if f := w.follower; f != nil && w.isIn(line) {
			i := slices.IndexFunc(plans, func(p replay.Plan) bool { return p.Base.Key == f.Base().Key })
			if i >= 0 {
				if err := w.follow(ctx, plans[i], stop); err != nil {
					return err
				}
			}
			if w.reached = max(w.reached, f.Index()); f.Reached(stop) {
				return nil
			}
		}
		if found, err := w.loadNext(ctx, plans, stop); err != nil || !found {
			return err
		}
	}
}

// loadNext loads the snapshot from which the log goes on: the newest one that leaves no gap, or
// else the oldest one after the gap.
func (w *walk) loadNext(ctx context.Context, plans []replay.Plan, stop replay.Cut) (found bool, err error) {
	var seamless, later []replay.Plan
	for _, p := range plans {
		afterStop := stop.Index > 0 && p.Base.Index >= stop.Index || stop.Revision > 0 && p.Base.Revision >= stop.Revision
		switch {
		case p.End() <= w.reached || afterStop:
		case p.Base.Index <= w.reached:
			seamless = slices.Insert(seamless, 0, p)
		default:
			later = append(later, p)
		}
	}
	w.close()
	for _, p := range append(seamless, later...) {
		f, err := replay.Load(ctx, w.source, p, w.Dir, w.Progress, nil)
		switch {
		case replay.Spoiled(err):
			w.Warn(fmt.Sprintf("skipping a snapshot: %v", err))
		case err != nil:
			return false, err
		case f.Passed(stop):
			return false, f.Close()
		default:
			w.follower = f
			return true, w.jump(f.Point())
		}
	}
	return false, nil
}

// jump continues the history at a point.
func (w *walk) jump(to cluster.Point) error {
	from, sameHistory := w.To, w.isIn(replay.Line{Epoch: to.Epoch, History: to.History})
	switch {
	case from == cluster.Point{}:
		w.Span = Span{to, to}
		return nil
	case sameHistory && to.Revision <= from.Revision:
		return nil
	case sameHistory && w.strict:
		return fmt.Errorf("%w: the log between revisions %d and %d is not stored; use --to %s or --from %s, or compare the two with `quorate data diff`",
			replay.ErrNothing, from.Revision, to.Revision, from.At(), to.At())
	}
	w.To = to
	return w.listener.Jump(from, to)
}

// follow reads one stretch. It passes over the revisions that an earlier stretch has covered.
func (w *walk) follow(ctx context.Context, p replay.Plan, stop replay.Cut) error {
	f, deleted, listed := w.follower, 0, false
	f.OnChange = func(c keytable.Change) {
		if c.Deleted {
			deleted++
		}
		if c.Revision > w.To.Revision && w.in.Contains(c.Key) {
			listed = true
			w.listener.Change(c)
		}
	}
	err := f.Follow(ctx, p, stop, func() (err error) {
		if f.Revision() > w.To.Revision {
			w.To = f.Point()
		}
		if listed {
			err = w.listener.Revision(f.Point(), f.Origin(), deleted)
		}
		deleted, listed = 0, false
		return err
	})
	return readableUpTo(err, f)
}

// finish checks that the log has led to the end, which a snapshot alone may hold.
func (w *walk) finish(end replay.Plan) error {
	snapshot := cluster.Point{Epoch: end.Base.Epoch, History: end.Base.History, Revision: end.Base.Revision, Time: end.Base.At.UTC()}
	if w.To == (cluster.Point{}) {
		return fmt.Errorf("%w: no log is stored up to revision %d; `quorate data diff` compares snapshots, and `quorate backup list` lists them", replay.ErrNothing, snapshot.Revision)
	}
	if err := w.jump(snapshot); err != nil {
		return err
	}
	if wanted := max(end.Cut.Revision, end.Quiet); w.To.Revision < wanted {
		return fmt.Errorf("to: %w: the log ends at revision %d, before %s; use --to %s", replay.ErrNothing, w.To.Revision, end.Cut, w.To.At())
	}
	return nil
}
