package timeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// Periods is the stored log, divided at the snapshots, for a search that reads only as much of it
// as it needs. Period 0 is the newest. A gap in the log is a warning.
type Periods struct {
	*Reader
	periods   []period
	snapshots []cluster.Backup // that are listed so far, the newest first
	listedAll bool
}

type period struct {
	replay.Plan
	// revision is the snapshot's, once it has been loaded. Its manifest gives only a lower bound.
	revision int64
	spoiled  bool // the period before it covers its log
}

// Periods returns the log for one search.
func (r *Reader) Periods() *Periods { return &Periods{Reader: r} }

// Start returns about where a period begins, or the zero Point if there is no such period.
func (ps *Periods) Start(ctx context.Context, i int) (cluster.Point, error) {
	for i >= len(ps.periods) {
		if ps.listedAll {
			return cluster.Point{}, nil
		}
		if err := ps.listMore(ctx); err != nil {
			return cluster.Point{}, err
		}
	}
	return pointOf(ps.periods[i].Base), nil
}

// listMore lists about four times as far back as before.
func (ps *Periods) listMore(ctx context.Context) error {
	back := time.Hour
	if n := len(ps.snapshots); n > 0 {
		back = 4 * max(back, time.Since(ps.snapshots[n-1].At))
	}
	since := time.Now().Add(-back)
	all, _, err := backup.ListBackTo(ctx, ps.source.Store, func(b cluster.Backup) bool { return b.At.Before(since) })
	all = slices.DeleteFunc(all, func(b cluster.Backup) bool { return b.Epoch == 0 })
	if ps.listedAll = len(all) <= len(ps.snapshots); err != nil || ps.listedAll {
		return err
	}
	oldest := all[len(all)-1]
	histories, err := ps.histories(ctx, replay.LineOf(oldest), replay.LineOf(all[0]), oldest.Key)
	for _, h := range slices.Backward(histories) {
		for _, p := range slices.Backward(h.Plans) {
			if n := len(ps.periods); n == 0 || cluster.CompareBackups(p.Base, ps.periods[n-1].Base) < 0 {
				ps.periods = append(ps.periods, period{Plan: p})
			}
		}
	}
	ps.snapshots = all
	return err
}

// Read calls each for every change in a period that Start has found. It returns the states before
// and after them, or zero Points if the period's snapshot is damaged. What each has learned may be
// used only if Read succeeds.
func (ps *Periods) Read(ctx context.Context, i int, each func(keytable.Change, func() cluster.Point)) (from, to cluster.Point, err error) {
	err = backup.Sparing(ctx, ps.Dir, func(ctx context.Context) error {
		stop, err := ps.end(ctx, i)
		if err != nil {
			return err
		}
		f, err := ps.load(ctx, i)
		if f == nil {
			return err
		}
		defer f.Close()
		from = f.Point()
		f.OnChange = func(c keytable.Change) {
			c.PutBack = f.IsPutBack()
			each(c, func() cluster.Point {
				return cluster.Point{Epoch: from.Epoch, History: from.History, Revision: c.Revision, Time: f.Origin().To}
			})
		}
		if err = f.Follow(ctx, ps.periods[i].Plan, replay.Cut{Revision: stop}, nil); chain.IsBad(err) || errors.Is(err, replay.ErrUnreplayable) {
			ps.warn(err.Error())
		} else if err != nil {
			return err
		}
		to = ps.skipGap(i, f.Point(), stop)
		return ps.check(ctx, f)
	})
	return from, to, err
}

// load returns the keys at the start of a period, or nil if its snapshot is damaged.
func (ps *Periods) load(ctx context.Context, i int) (*replay.Follower, error) {
	p := &ps.periods[i]
	f, err := replay.Load(ctx, ps.source, p.Plan, ps.Dir, ps.Progress, nil)
	if p.spoiled = replay.Spoiled(err); p.spoiled {
		ps.warn(fmt.Sprintf("skipping a snapshot: %v", err))
		return nil, nil
	} else if err == nil {
		p.revision = f.Revision()
	}
	return f, err
}

// end returns the revision at which the next period of the same history begins, or 0.
func (ps *Periods) end(ctx context.Context, i int) (int64, error) {
	for next := i - 1; next >= 0 && replay.LineOf(ps.periods[next].Base) == replay.LineOf(ps.periods[i].Base); next-- {
		p := &ps.periods[next]
		if p.revision == 0 && !p.spoiled {
			if f, err := ps.load(ctx, next); err != nil {
				return 0, err
			} else if f != nil {
				_ = f.Close() // only temporary files
			}
		}
		if !p.spoiled {
			return p.revision, nil
		}
	}
	return 0, nil
}

// skipGap warns if a period's log ends before the next snapshot. For the newest period, it
// returns the newest stored state.
func (ps *Periods) skipGap(i int, end cluster.Point, stop int64) cluster.Point {
	for _, b := range ps.snapshots {
		if replay.LineOf(b) == replay.LineOf(ps.periods[i].Base) && b.Revision > end.Revision && b.Revision <= cmp.Or(stop, math.MaxInt64) {
			ps.warn(Gap{Span: Span{end, pointOf(b)}}.String() + ", so it shows none of those changes")
			break
		}
	}
	if newest := ps.snapshots[0]; i == 0 && replay.LineOf(ps.periods[i].Base).Before(replay.LineOf(newest)) {
		return pointOf(newest) // of a history that has no log yet
	}
	return end
}
