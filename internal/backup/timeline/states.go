package timeline

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Await gives the store up to limit to reach a state of the running cluster, with that Raft index.
// The caller still checks how far the log leads.
func (r *Reader) Await(ctx context.Context, now cluster.Point, index uint64, limit time.Duration) {
	const poll = 200 * time.Millisecond
	for began := time.Now(); time.Since(began) < limit && ctx.Err() == nil; clock.Sleep(ctx, poll) {
		c, err := r.archive.Choose(ctx, archive.Target{}, archive.Headers)
		if p := c.Plan; err != nil || replay.LineOf(p.Base) == targetOf(now).In && (p.End() >= index || max(p.Base.Revision, p.Last.Revision) >= now.Revision) {
			return
		}
	}
}

func targetOf(p cluster.Point) Target {
	return Target{Cut: replay.Cut{In: replay.Line{Epoch: p.Epoch, History: p.History}, Revision: p.Revision}, Flag: "at"}
}

// Point returns the state that a target names. A time before every snapshot means the oldest one.
func (r *Reader) Point(ctx context.Context, t Target) (p cluster.Point, err error) {
	if t, err = r.notBeforeSnapshots(ctx, t); err != nil {
		return p, err
	}
	err = r.withState(ctx, t, nil, func(_ context.Context, f *replay.Follower) error {
		p = f.Point()
		return nil
	})
	return p, err
}

// Read calls use with the keys at a point. What use has learned may be used only if Read succeeds.
func (r *Reader) Read(ctx context.Context, at replay.Cut, use func(cluster.Point, *keytable.Table) error) error {
	return r.withState(ctx, Target{Cut: at, Flag: "at"}, nil, func(_ context.Context, f *replay.Follower) error { return use(f.Point(), f.Table) })
}

// CheckTime refuses a time within the store at which the order of the writes around it is not known.
func (r *Reader) CheckTime(ctx context.Context, t Target) error {
	c, _ := r.archive.Choose(ctx, archive.Target{Cut: t.Cut, Live: true}, archive.List) // reading the log reports other faults
	return t.explain(c.Shortfall(archive.NotStored))
}

// States calls each with the keys at each point. The points are in order. Those after one snapshot
// share one pass over its log and one table, whose OnChange each may set. What each has learned
// may be used only if States succeeds.
func (r *Reader) States(ctx context.Context, at []cluster.Point, each func(i int, keys *keytable.Table) error) (err error) {
	for i := 0; i < len(at) && err == nil; {
		err = r.withState(ctx, targetOf(at[i]), nil, func(ctx context.Context, f *replay.Follower) error {
			if err := each(i, f.Table); err != nil {
				return err
			}
			i++
			count, plan, err := r.sharingBase(ctx, f.Base(), at[i:])
			if err != nil || count == 0 {
				return err
			}
			end := i + count
			visit := func() (err error) {
				for ; err == nil && i < end && at[i].Revision <= f.Revision(); i++ {
					err = each(i, f.Table)
				}
				return err
			}
			if err := visit(); err != nil {
				return err
			}
			if err := f.Follow(ctx, plan, plan.Cut, visit); err != nil {
				return err
			}
			return r.reach(ctx, f, plan)
		})
	}
	return err
}

// sharingBase counts the first points that are read from a snapshot, and returns the plan for the
// last of them. Planning asks the store, so it tries the last point first and then bisects.
func (r *Reader) sharingBase(ctx context.Context, base cluster.Backup, at []cluster.Point) (count int, last replay.Plan, _ error) {
	for try, most := len(at), len(at); count < most; try = (count + most + 1) / 2 {
		plan, err := r.choose(ctx, targetOf(at[try-1]))
		switch {
		case err != nil:
			return 0, last, err
		case plan.Base.Key == base.Key:
			count, last = try, plan
		default:
			most = try - 1
		}
	}
	return count, last, nil
}
