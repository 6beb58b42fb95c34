package timeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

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
	Base    cluster.Backup
	history *replay.Listing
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
	ps.snapshots = all
	oldest := all[len(all)-1]
	for _, line := range slices.Backward(linesOf(all, replay.LineOf(oldest), replay.LineOf(all[0]))) {
		since := ""
		if line == replay.LineOf(oldest) {
			since = oldest.Key
		}
		if err := ps.addHistory(ctx, line, since); err != nil {
			return err
		}
	}
	return nil
}

// addHistory adds the periods of a history that are older than those so far, back to the snapshot with the key since.
func (ps *Periods) addHistory(ctx context.Context, line replay.Line, since string) error {
	if n := len(ps.periods); n > 0 && replay.LineOf(ps.periods[n-1].Base).Before(line) {
		return nil
	}
	history, err := replay.ListHistory(ctx, ps.source, line, since)
	if err != nil {
		return err
	}
	for i, p := range ps.periods {
		if replay.LineOf(p.Base) == line { // the longer listing replaces the shorter one in memory
			ps.periods[i].history = &history
		}
	}
	for _, b := range history.Snapshots {
		if n := len(ps.periods); n > 0 && cluster.CompareBackups(b, ps.periods[n-1].Base) >= 0 {
			continue
		}
		hasLog, err := history.HasLogAfter(ctx, b)
		if err != nil {
			return err
		}
		if hasLog {
			ps.periods = append(ps.periods, period{Base: b, history: &history})
		}
	}
	return nil
}

// errFarEnough ends the reading of a period.
var errFarEnough = errors.New("the log is read far enough")

// Read calls each for every change in a period that Start has found. If until is set, it stops at the
// first revision after that time. It returns the states before and after the changes, or zero Points
// if the period's snapshot is damaged. What each has learned may be used only if Read succeeds.
func (ps *Periods) Read(ctx context.Context, i int, until time.Time, each func(keytable.Change, func() cluster.Point)) (from, to cluster.Point, err error) {
	err = backup.Sparing(ctx, ps.Dir, func(ctx context.Context) error {
		stop, err := ps.end(ctx, i)
		if err != nil {
			return err
		}
		p := &ps.periods[i]
		plan, err := p.history.Stretch(ctx, p.Base, stop)
		if err != nil || p.spoiled {
			return err
		}
		f, err := replay.Load(ctx, ps.source, plan, ps.Dir, ps.Progress, nil)
		if err != nil {
			return ps.skipIfSpoiled(p, err)
		}
		defer f.Close()
		from, p.revision = f.Point(), f.Revision()
		f.OnChange = func(c keytable.Change) {
			c.PutBack = f.IsPutBack()
			each(c, func() cluster.Point {
				return cluster.Point{Epoch: from.Epoch, History: from.History, Revision: c.Revision, Time: f.Origin().To}
			})
		}
		err = f.Follow(ctx, plan, replay.Cut{Revision: stop}, func() error {
			if !until.IsZero() && f.Point().Time.After(until) {
				return errFarEnough
			}
			return nil
		})
		switch {
		case errors.Is(err, errFarEnough):
			to = f.Point()
			return ps.check(ctx, f)
		case chain.IsBad(err), errors.Is(err, replay.ErrUnreplayable):
			ps.warn(err.Error())
		case err != nil:
			return err
		}
		to = ps.skipGap(i, f.Point(), stop)
		return ps.check(ctx, f)
	})
	return from, to, err
}

// Lookup returns the state at which a period begins, and its wanted keys. It reads no log.
// It returns the zero Point if the period's snapshot is damaged.
func (ps *Periods) Lookup(ctx context.Context, i int, wanted func(key []byte) bool) (at cluster.Point, found []*mvccpb.KeyValue, _ error) {
	p := &ps.periods[i]
	if p.spoiled {
		return at, nil, nil
	}
	revision, found, err := replay.Lookup(ctx, ps.source, p.Base, ps.Dir, ps.Progress, wanted)
	if err != nil {
		return at, nil, ps.skipIfSpoiled(p, err)
	}
	at = pointOf(p.Base)
	at.Revision, p.revision = revision, revision
	return at, found, nil
}

// skipIfSpoiled returns the error of reading a period's snapshot, unless that snapshot is at fault.
func (ps *Periods) skipIfSpoiled(p *period, err error) error {
	if p.spoiled = replay.Spoiled(err); p.spoiled {
		ps.warn(fmt.Sprintf("skipping a snapshot: %v", err))
		return nil
	}
	return err
}

// end returns the revision at which the next period of the same history begins, or 0.
func (ps *Periods) end(ctx context.Context, i int) (int64, error) {
	for next := i - 1; next >= 0 && replay.LineOf(ps.periods[next].Base) == replay.LineOf(ps.periods[i].Base); next-- {
		p := &ps.periods[next]
		if p.revision == 0 && !p.spoiled {
			if _, _, err := ps.Lookup(ctx, next, func([]byte) bool { return false }); err != nil {
				return 0, err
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
