package timeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Reader reads one cluster's history. It is for one goroutine.
type Reader struct {
	Options
	archive archive.Archive
	source  replay.Source
	warned  []string
}

// New returns a Reader of an archive, which the caller keeps open.
func New(a *archive.Archive, o Options) *Reader {
	r := &Reader{Options: o, archive: *a}
	r.archive.Log = a.Log.Remembering()
	r.source = r.archive.Source()
	r.archive.Etcds = func(string) ([]string, error) { return nil, nil } // a Follower needs no other etcd
	return r
}

// KeepLastSnapshot spares the download of a snapshot that is read twice in a row, until release is called.
func (r *Reader) KeepLastSnapshot() (release func()) {
	r.source.Last = new(replay.LastSnapshot)
	return r.source.Last.Close
}

// KeepLog spares the download, check and decryption of log that is read twice. The caller closes the result.
func (r *Reader) KeepLog() *chain.Kept {
	r.source.Log.Kept = chain.NewKept(r.Dir)
	return r.source.Log.Kept
}

// choose plans the way to a point, and refuses where a restore would.
func (r *Reader) choose(ctx context.Context, t Target) (replay.Plan, error) {
	c, err := r.archive.Choose(ctx, archive.Target{Cut: t.Cut}, archive.Headers)
	if err = cmp.Or(err, c.Refusal()); err == nil && t.Cut == (replay.Cut{}) {
		r.warnWithoutLog(ctx, c.Plan)
	}
	return c.Plan, t.explain(err)
}

// warnWithoutLog says so if the newest stored state is only as new as the last snapshot.
func (r *Reader) warnWithoutLog(ctx context.Context, p replay.Plan) {
	if p.Segments > 0 {
		return
	}
	if chains, err := chain.Tail(ctx, r.source.Log.Objects, p.Base.Epoch); err == nil && len(chains) == 0 {
		r.warn(fmt.Sprintf("the store has no log of this epoch, so it cannot show any write after the snapshot of %s", replay.Cut{Time: p.Base.At}))
	}
}

// warn says each thing once.
func (r *Reader) warn(text string) {
	if !slices.Contains(r.warned, text) {
		r.warned = append(r.warned, text)
		r.Warn(text)
	}
}

// warnNoKey keeps a mistyped key or prefix from passing for one that has not changed.
func (r *Reader) warnNoKey(in keytable.Range, when string) {
	switch in {
	case keytable.Range{}:
	case keytable.Key(in.From):
		r.warn(fmt.Sprintf("there is no key %q %s", in.From, when))
	default:
		r.warn(fmt.Sprintf("no key begins with %q %s", in.From, when))
	}
}

// watcher is called for each snapshot that is tried. It returns what is to hear of the changes
// in that snapshot and in the log after it.
type watcher func() func(keytable.Change)

// open returns the keys at a point. The caller closes the Follower.
func (r *Reader) open(ctx context.Context, at Target, watch watcher) (f *replay.Follower, err error) {
	p, err := r.archive.Restore(ctx, archive.Target{Cut: at.Cut, Live: at.checked}, func(p replay.Plan) (err error) {
		if err := r.CheckNewest(ctx, at.Cut, p); err != nil {
			return err
		}
		var onChange func(keytable.Change)
		if watch != nil {
			onChange = watch()
		}
		if f, err = replay.Load(ctx, r.source, p, r.Dir, r.Progress, onChange); err != nil {
			return err
		}
		f.OnChange = onChange
		if err := r.reach(ctx, f, p); err != nil {
			return errors.Join(err, f.Close())
		}
		return nil
	})
	if err != nil {
		return nil, at.explain(err)
	}
	for _, skipped := range p.Passed {
		r.warn(fmt.Sprintf("skipping a newer backup: %s: %s", skipped.Key, skipped.Why))
	}
	if at.Cut == (replay.Cut{}) {
		r.warnWithoutLog(ctx, p)
	}
	if p.Abandoned && !p.Base.History.Salvaged() {
		r.warn(fmt.Sprintf("%s is in a history that the cluster abandoned after a disk revert or a restore", f.Point().At()))
	}
	return f, nil
}

func (r *Reader) reach(ctx context.Context, f *replay.Follower, p replay.Plan) error {
	reached, err := f.Reach(ctx, p)
	if err != nil {
		return err
	}
	if note := reached.Unconfirmed(); note != "" {
		r.warn(note)
	}
	return archive.Incomplete(reached)
}

// histories lists the stored histories from first to last. A salvaged one is listed only as one of those two.
// If since is set, it is the key of the oldest snapshot that is needed.
func (r *Reader) histories(ctx context.Context, first, last replay.Line, since string) (all []replay.Stretches, err error) {
	snapshots, _, err := backup.ListBackTo(ctx, r.source.Store, backup.Is(since))
	if err != nil {
		return nil, err
	}
	for _, line := range linesOf(snapshots, first, last) {
		if line != first {
			since = ""
		}
		stored, err := replay.StretchesOf(ctx, r.source, line, since)
		if err != nil {
			return nil, err
		}
		all = append(all, stored)
	}
	return all, nil
}

// linesOf returns the histories of the snapshots from first to last, the earliest first.
func linesOf(snapshots []cluster.Backup, first, last replay.Line) (lines []replay.Line) {
	for _, b := range slices.Backward(snapshots) {
		if line := replay.LineOf(b); b.Epoch > 0 && !line.Before(first) && !last.Before(line) && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	lines = append(lines, slice.Where(slices.Compact([]replay.Line{first, last}), func(l replay.Line) bool { return l.History.Salvaged() && !last.Before(first) })...)
	slices.SortFunc(lines, replay.Line.Compare)
	return lines
}

// unbroken returns the one stretch that leads from the snapshot of start to end, if there is one.
// That spares the plans for all later snapshots. Any failure is left to the caller's full listing.
func (r *Reader) unbroken(ctx context.Context, start, end replay.Plan) (_ replay.Stretches, found bool) {
	if line := replay.LineOf(start.Base); line != replay.LineOf(end.Base) || line.History.Salvaged() {
		return replay.Stretches{}, false
	}
	p := end
	if start.Base.Key != end.Base.Key {
		c, err := r.archive.Choose(ctx, archive.Target{Cut: replay.Cut{Index: end.End()}, Snapshot: start.Base.Key}, archive.List)
		if p = c.Plan; err != nil || end.Segments == 0 { // a snapshot may hold more than its manifest says
			return replay.Stretches{}, false
		}
	}
	found = p.Segments > 0 && p.Damage() == "" && p.End() >= end.End()
	return replay.Stretches{Oldest: start.Base, Newest: end.Base, Plans: []replay.Plan{p}}, found
}

// explain words a restore's error for the flag that named the target.
func (t Target) explain(err error) error {
	if err == nil {
		return nil
	}
	return targetError{err, t}
}

type targetError struct {
	error
	target Target
}

func (e targetError) Unwrap() error { return e.error }

func (e targetError) Error() string {
	text := strings.NewReplacer("--at ", "--"+e.target.Flag+" ", "\nnothing was restored", "", ", so nothing was restored", "", "to restore ", "to read ").Replace(e.error.Error())
	if e.target.Cut != (replay.Cut{}) && errors.Is(e.error, replay.ErrNothing) {
		return e.target.Flag + ": " + text
	}
	return text
}
