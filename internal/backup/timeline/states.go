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

// States calls each with the keys at each point. The points are in order, and those after one
// snapshot share its download. What each has learned may be used only if States succeeds.
func (r *Reader) States(ctx context.Context, at []cluster.Point, each func(i int, keys *keytable.Table) error) (err error) {
	for i := 0; i < len(at) && err == nil; {
		err = r.withState(ctx, targetOf(at[i]), nil, func(ctx context.Context, f *replay.Follower) error {
			for {
				err := each(i, f.Table)
				if i++; err != nil || i == len(at) {
					return err
				}
				next, err := r.choose(ctx, targetOf(at[i]))
				if err != nil || next.Base.Key != f.Base().Key {
					return err
				}
				if err := r.reach(ctx, f, next); err != nil {
					return err
				}
			}
		})
	}
	return err
}
