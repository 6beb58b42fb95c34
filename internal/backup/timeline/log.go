package timeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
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
	// Neither may show anything: show is called once the revision is checked.
	Change(keytable.Change)
	Revision(at cluster.Point, origin replay.Origin, deleted int) (show func() error)
	Gap(Gap) error
}

// Gap is where the stored log does not lead from one point to the next: a part is missing, or a
// new epoch or history began.
type Gap struct {
	Span
	// Broken is the damage at which the log ends, if the gap leads to another epoch or history.
	Broken string `json:"broken,omitempty"`
	FromAt string `json:"from_at"` // From, as --at takes it
}

// Span is the part of the history that was read: the changes after From, up to To.
type Span struct {
	From cluster.Point `json:"from"`
	To   cluster.Point `json:"to"`
}

// Log tells l of each change in a range after from, up to and including to. With a nil from it
// begins with the oldest stored log, and reports each Gap; in a salvaged history it begins with the
// lost writes. With a from, a missing part of the log is an error.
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
	last, stop := replay.LineOf(end.Base), stopOf(end)
	from, histories, err := r.historiesFrom(ctx, from, end) // before any keys take memory
	if err != nil {
		return Span{}, err
	}
	w := &walk{Reader: r, in: in, listener: l, strict: from != nil}
	defer w.close()
	if from != nil {
		if w.follower, err = r.open(ctx, *from, nil); err != nil {
			return Span{}, err
		}
		w.Span, w.toAt, w.reached = Span{w.follower.Point(), w.follower.Point()}, w.follower.At(), w.follower.Index()
		base := w.follower.Base()
		first := replay.LineOf(base)
		if len(histories) > 0 && cluster.CompareBackups(base, histories[0].Oldest) < 0 { // the chosen snapshot was unusable
			if histories, err = r.histories(ctx, first, last, base.Key); err != nil {
				return Span{}, err
			}
		}
		inOrder := to.Cut == replay.Cut{} || !from.Time.IsZero() && !from.Time.After(to.Time)
		if !inOrder && (last.Before(first) || first == last && w.follower.Passed(stop)) {
			return Span{}, fmt.Errorf("%w: --%s is %s, and --%s is %s", ErrOrder, from.Flag, from.Cut, to.Flag, to.Cut)
		}
	}
	for _, h := range histories {
		if replay.LineOf(h.Oldest) == last {
			err = w.along(ctx, h, stop)
		} else {
			err = w.through(ctx, h)
		}
		if err != nil {
			return w.Span, err
		}
	}
	if !w.started() && to.Cut == (replay.Cut{}) && len(histories) == 1 && histories[0].Oldest.Key == end.Base.Key { // nothing is stored but the first snapshot
		return Span{pointOf(end.Base), pointOf(end.Base)}, nil
	}
	if err = w.finish(end); err == nil && !w.matched {
		r.warnNoKey(in, "in that part of the log")
	}
	return w.Span, err
}

// stopOf is the index or revision at which a plan ends.
func stopOf(p replay.Plan) replay.Cut {
	if p.Cut.Index > 0 || p.Cut.Revision > 0 {
		return replay.Cut{Index: p.Cut.Index, Revision: p.Cut.Revision}
	}
	return replay.Cut{Index: p.End()}
}

// walk reads the stored log, one stretch at a time.
type walk struct {
	*Reader
	Span
	in       keytable.Range
	listener Listener
	strict   bool
	follower *replay.Follower // of the current stretch, or nil
	reached  uint64           // the last index that was read in the history of Span.To
	toAt     string           // Span.To, as --at takes it
	broken   string           // the damage at Span.To, until the next gap reports it
	held     []heldRevision   // not checked yet
	matched  bool             // the range has had a key
}

type heldRevision struct {
	revision int64
	show     func() error
}

// release shows the held revisions that the follower has checked.
func (w *walk) release() error {
	for ; len(w.held) > 0 && w.held[0].revision <= w.follower.Checked(); w.held = w.held[1:] {
		if err := w.held[0].show(); err != nil {
			return err
		}
	}
	return nil
}

// confirm shows all held revisions, or fails. The follower cannot be used after it.
func (w *walk) confirm(ctx context.Context) error {
	w.matched = w.matched || w.follower.Holds(w.in)
	if err := w.check(ctx, w.follower); err != nil {
		return err
	}
	return w.release()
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

func (w *walk) started() bool { return w.To != cluster.Point{} }

// through reads a history that has ended. Its newest snapshot and its damage show what the log lacks.
func (w *walk) through(ctx context.Context, h replay.Stretches) error {
	err := w.along(ctx, h, replay.Cut{})
	if errors.Is(err, replay.ErrUnreplayable) && !w.strict && len(w.held) == 0 { // a later epoch continues from before that entry
		w.close()
		h.Broken, err = "etcd cannot apply the next entry", nil
	}
	if err == nil && (w.started() || h.Broken != "") {
		err = w.jump(pointOf(h.Newest))
		w.broken = h.Broken
	}
	return err
}

// along reads the stretches of one history, up to stop.
func (w *walk) along(ctx context.Context, h replay.Stretches, stop replay.Cut) error {
	line, plans := replay.LineOf(h.Oldest), h.Plans
	if !w.isIn(line) {
		w.reached = 0
		if lacksStart := len(plans) == 0 || plans[0].Base.Key != h.Oldest.Key; lacksStart && w.started() {
			if err := w.jump(pointOf(h.Oldest)); err != nil {
				return err
			}
		}
	}
	for {
		if f := w.follower; f != nil && w.isIn(line) {
			i := slices.IndexFunc(plans, func(p replay.Plan) bool { return p.Base.Key == f.Base().Key })
			if i >= 0 {
				if err := w.follow(ctx, plans[i], stop); err != nil {
					return err
				}
			}
			arrived := f.Reached(stop)
			w.reached = max(w.reached, f.Index())
			if err := w.confirm(ctx); err != nil || arrived {
				return err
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
			w.warn(fmt.Sprintf("skipping a snapshot: %v", err))
		case err != nil:
			return false, err
		case f.Passed(stop):
			return false, f.Close()
		default:
			w.follower = f
			return true, w.begin(ctx, p, stop)
		}
	}
	return false, nil
}

// begin continues the history at the follower's snapshot. It passes over the part of a salvaged
// history that the cluster has too.
func (w *walk) begin(ctx context.Context, p replay.Plan, stop replay.Cut) error {
	f := w.follower
	if shared := p.Base.Fork.Shared; shared > 0 && !w.started() {
		if stop.Index > 0 {
			shared = min(shared, stop.Index)
		}
		if err := f.Follow(ctx, p, replay.Cut{Index: shared, Revision: stop.Revision}, nil); err != nil {
			return err
		}
	}
	return w.jump(f.Point())
}

// jump continues the history at a snapshot.
func (w *walk) jump(to cluster.Point) error {
	gap, sameHistory := Gap{Span{w.To, to}, w.broken, w.toAt}, w.isIn(replay.Line{Epoch: to.Epoch, History: to.History})
	switch {
	case !w.started():
		w.Span, w.toAt = Span{to, to}, to.At()
		return nil
	case sameHistory && to.Revision <= gap.From.Revision:
		return nil
	case w.strict && (sameHistory || gap.Broken != ""):
		return fmt.Errorf("%w: %s; use --to %s or --from %s, or compare the two with `quorate data diff`", replay.ErrNothing, gap, gap.FromAt, to.At())
	}
	w.To, w.toAt, w.broken = to, to.At(), ""
	return w.listener.Gap(gap)
}

func (g Gap) String() string {
	text := fmt.Sprintf("the log between revisions %d and %d is not stored", g.From.Revision, g.To.Revision)
	if g.From.Epoch != g.To.Epoch {
		text = fmt.Sprintf("epoch %d continues at revision %d", g.To.Epoch, g.To.Revision)
	} else if g.To.History.Salvaged() && g.From.History != g.To.History {
		text = fmt.Sprintf("the abandoned history %d continues at revision %d", g.To.History, g.To.Revision)
	} else if g.From.History != g.To.History {
		text = fmt.Sprintf("after a disk revert, history %d continues at revision %d", g.To.History, g.To.Revision)
	}
	if g.Broken != "" {
		text = fmt.Sprintf("the log is broken after revision %d (%s), and %s", g.From.Revision, g.Broken, text)
	}
	return text
}

func pointOf(b cluster.Backup) cluster.Point {
	return cluster.Point{Epoch: b.Epoch, History: b.History, Revision: b.Revision, Time: b.At.UTC()}
}

// follow reads one stretch. It passes over the revisions that an earlier stretch has covered.
func (w *walk) follow(ctx context.Context, p replay.Plan, stop replay.Cut) error {
	f, deleted, listed := w.follower, 0, false
	f.OnChange = func(c keytable.Change) {
		if c.Deleted {
			deleted++
		}
		if c.Revision > w.To.Revision && w.in.Contains(c.Key) {
			listed, w.matched = true, true
			w.listener.Change(c)
		}
	}
	err := f.Follow(ctx, p, stop, func() error {
		if f.Revision() > w.To.Revision {
			w.To = f.Point()
		}
		if listed {
			origin := f.Origin()
			origin.Unconfirmed = p.IsUnconfirmed(f.Index())
			w.held = append(w.held, heldRevision{f.Revision(), w.listener.Revision(f.Point(), origin, deleted)})
		}
		deleted, listed = 0, false
		return w.release()
	})
	if f.Revision() == w.To.Revision {
		w.toAt = f.At()
	}
	if chain.IsBad(err) || errors.Is(err, replay.ErrUnreplayable) { // the log ends here, and what came before can be shown
		err = fmt.Errorf("%w; to read up to the damage, use --to %s", err, f.At())
		return cmp.Or(w.confirm(ctx), err)
	}
	return err
}

// finish checks that the log has led to the end, which a snapshot alone may hold.
func (w *walk) finish(end replay.Plan) error {
	snapshot := pointOf(end.Base)
	if !w.started() {
		return fmt.Errorf("%w: no log is stored up to revision %d; `quorate data diff` compares snapshots, and `quorate backup list` lists them", replay.ErrNothing, snapshot.Revision)
	}
	if err := w.jump(snapshot); err != nil {
		return err
	}
	if wanted := max(end.Cut.Revision, end.Quiet); w.To.Revision < wanted {
		return fmt.Errorf("to: %w: the log ends at revision %d, before %s; use --to %s", replay.ErrNothing, w.To.Revision, end.Cut, w.toAt)
	}
	return nil
}
