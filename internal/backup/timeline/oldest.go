package timeline

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
)

// A start such as "1h ago" asks for all that the store has of that hour. If the store begins
// later, the reading begins there. A revision or an index is exact, and is never moved.

// notBeforeSnapshots moves a time that is before every snapshot to the oldest one.
func (r *Reader) notBeforeSnapshots(ctx context.Context, t Target) (Target, error) {
	if t.Time.IsZero() {
		return t, nil
	}
	excluded := func(b cluster.Backup) bool { return b.Epoch == 0 || t.In.Epoch > 0 && replay.LineOf(b) != t.In }
	all, _, err := backup.ListBackTo(ctx, r.source.Store, func(b cluster.Backup) bool { return !excluded(b) && !b.At.After(t.Time) })
	all = slices.DeleteFunc(all, excluded)
	if err != nil || len(all) == 0 || slices.ContainsFunc(all, func(b cluster.Backup) bool { return !b.At.After(t.Time) }) {
		return t, err
	}
	oldest := all[len(all)-1]
	r.warnBeginsLater("the store", oldest, t)
	t.Cut = replay.Cut{Name: oldest.Key} // which may hold writes from after its own time
	return t, nil
}

// historiesFrom lists the histories from a start up to the end of a plan. It returns a nil start if that is
// before the oldest stored log.
func (r *Reader) historiesFrom(ctx context.Context, from *Target, end replay.Plan) (_ *Target, all []replay.Stretches, err error) {
	last := replay.LineOf(end.Base)
	if from != nil {
		start, err := r.choose(ctx, *from)
		if err == nil {
			if only, found := r.unbroken(ctx, start, end); found {
				return from, []replay.Stretches{only}, nil
			}
			all, err = r.histories(ctx, replay.LineOf(start.Base), last, start.Base.Key)
		}
		if err == nil && len(all) > 0 && len(all[0].Plans) > 0 && !from.Time.Before(all[0].Plans[0].Base.At) {
			return from, all, nil
		}
		if early, failed := r.isBeforeLog(ctx, *from, last); !early {
			return from, all, cmp.Or(failed, err)
		}
	}
	var first replay.Line
	if last.History.Salvaged() {
		first = last
	}
	all, err = r.histories(ctx, first, last, "")
	return nil, all, err
}

// isBeforeLog reports whether a time is before the oldest stored log, and then says so.
func (r *Reader) isBeforeLog(ctx context.Context, t Target, last replay.Line) (bool, error) {
	if t.Time.IsZero() || t.In.Epoch > 0 {
		return false, nil
	}
	histories, err := r.histories(ctx, replay.Line{}, last, "")
	i := slices.IndexFunc(histories, func(h replay.Stretches) bool { return len(h.Plans) > 0 })
	if err != nil || i < 0 || !t.Time.Before(histories[i].Plans[0].Base.At) {
		return false, err
	}
	r.warnBeginsLater("the stored log", histories[i].Plans[0].Base, t)
	return true, nil
}

func (r *Reader) warnBeginsLater(what string, oldest cluster.Backup, t Target) {
	r.warn(fmt.Sprintf("--%s is %s, but %s begins at %s (revision %d); starting there", t.Flag, t.Cut, what, replay.Cut{Time: oldest.At}, oldest.Revision))
}
