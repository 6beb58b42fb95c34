package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/etcd/putback"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Follower applies a log to a keytable.Table, to read a history and not to restore it. It uses
// the built-in etcd's apply code for every version's log, in this process. A state may be shown only
// once Checked has reached it; see Confirm. A Follower is for one goroutine.
type Follower struct {
	*keytable.Table
	// Plan is the one that Reach was last given.
	Plan Plan
	// Unsettled is a warning that Confirm sets if an entry stays in doubt.
	Unsettled string

	src     Source
	base    cluster.Backup
	say     Progress
	applier *Applier
	as      *interpreter
	checks

	dir     string  // for temporary files
	reading Plan    // the log that is being read
	found   finding // by the last trial

	resume  cluster.LogEnd  // the end of the segment before the one that was read last
	segment chain.Segment   // of the last applied entry
	times   chain.Sightings // of that segment
	before  time.Time       // when the segment before it ended
	entry   *raftpb.Entry   // the last applied one
	failed  error           // of the last entry; none can follow it
	changed time.Time       // when the current revision was first seen
}

// Origin says when and why a revision was made.
type Origin struct {
	// The revision was committed between From and To, as far as the shipping agent saw.
	From, To time.Time
	User     string // "": authentication was off
	// EndedLease is the lease whose end deleted the keys, or 0. The log does not tell an
	// expiry from a revocation.
	EndedLease int64
	// Rewind says that `quorate rewind --prefix` made the change. Release 0.1.0 left no such mark.
	Rewind bool
	// Unconfirmed says that the write may never have been acknowledged. The caller sets it from its Plan.
	Unconfirmed bool
}

// Load reads a plan's snapshot, with temporary files in dir. For stored, see keytable.Load.
// The caller closes the Follower.
func Load(ctx context.Context, src Source, p Plan, dir string, say Progress, stored func(keytable.Change)) (*Follower, error) {
	db, err := src.scratch(ctx, p.Base, dir, say)
	if err != nil {
		return nil, err
	}
	table, err := keytable.Load(db, dir, stored, keysProgress(ctx, p.Base, say))
	if err != nil {
		return nil, keysError(p.Base, err)
	}
	f := &Follower{Table: table, src: src, base: p.Base, say: say, dir: dir, changed: p.Base.At}
	if err := f.openRest(ctx, p, dir); err != nil {
		return nil, errors.Join(err, table.Close())
	}
	if p.Cut.passed(f.standing()) {
		return nil, errors.Join(p.passedBy(f.standing()), f.Close())
	}
	return f, nil
}

// openRest opens the snapshot's leases, users and alarms, after the checks that a restore makes.
func (f *Follower) openRest(ctx context.Context, p Plan, dir string) error {
	dir, err := os.MkdirTemp(dir, "quorate-scratch-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) // the applier keeps the file open
	rest := filepath.Join(dir, "db")
	if err := f.WriteRest(rest); err != nil {
		return err
	}
	if err := backup.CompleteIndex(rest, p.Base); err != nil {
		return err
	}
	if err := errors.Join(p.timely(rest), p.spliced(ctx, f.src.Log, rest)); err != nil {
		return err
	}
	if f.applier, err = openWith(rest, func(a *Applier) keys { return f.Store(a.lessor, a.be) }); err != nil {
		return err
	}
	f.as, f.checks = f.applier.interpreter(), checks{checked: f.Revision()}
	return nil
}

// Close releases the temporary files.
func (f *Follower) Close() error { return errors.Join(f.applier.Close(), f.Table.Close()) }

// Base is the snapshot that was loaded.
func (f *Follower) Base() cluster.Backup { return f.base }

// Index is the last applied entry.
func (f *Follower) Index() uint64 { return f.applier.Index() }

// Point is the state that the table holds.
func (f *Follower) Point() cluster.Point {
	return cluster.Point{Epoch: f.base.Epoch, History: f.base.History, Revision: f.Revision(), Time: f.changed.UTC()}
}

// At returns the table's state as --at takes it. In a log it names the index, which selects that
// state even if the next segment is damaged. A segment gives only a lower bound of its revisions.
func (f *Follower) At() string {
	if f.entry == nil {
		return f.Point().At()
	}
	return fmt.Sprintf("%s@index=%d", LineOf(f.base), f.Index())
}

// Origin describes the last applied entry.
func (f *Follower) Origin() Origin {
	r, _ := decode(f.entry) // it has been applied, so it is valid
	from := clock.Later(f.times.Until(f.Index()-1), f.before)
	o := Origin{From: from.UTC(), To: f.changed.UTC(), User: r.GetHeader().GetUsername(), EndedLease: r.GetLeaseRevoke().GetID()}
	o.Rewind = putback.Made(r.GetTxn())
	if o.EndedLease != 0 && o.User == "root" {
		o.User = "" // etcd itself ends expired leases under that name
	}
	return o
}

// IsPutBack is Origin().Rewind, but quick enough to ask of every entry.
func (f *Follower) IsPutBack() bool {
	return putback.MayHaveMade(f.entry.GetData()) && f.Origin().Rewind
}

func (f *Follower) standing() answer { return answer{Index: f.Index(), Revision: f.Revision()} }

// Reached reports that the table is at or after an index or a revision.
func (f *Follower) Reached(c Cut) bool { return c.reached(f.applier) }

// Passed reports that the table is after an index or a revision.
func (f *Follower) Passed(c Cut) bool { return c.passed(f.standing()) }

// Reach applies the log up to the cut of a plan for the loaded snapshot. It fails where a
// restore of that plan would.
func (f *Follower) Reach(ctx context.Context, p Plan) (Result, error) {
	f.Plan = p
	err := f.Follow(ctx, p, p.stop(), nil)
	if err == nil {
		err = p.arrived(f.standing())
	}
	return Result{Plan: p, Index: f.Index(), Revision: f.Revision()}, err
}

// Follow applies the log of a plan for the loaded snapshot, until it ends or stop is reached. It
// continues where the last call ended. made, if set, is called after each new revision.
func (f *Follower) Follow(ctx context.Context, p Plan, stop Cut, made func() error) error {
	from := p.From
	if f.resume.Chain == from.Chain && f.resume.Number > from.Number {
		from = f.resume
	}
	if p.Segments == 0 || f.Reached(stop) {
		return nil
	}
	f.reading = p
	for s, err := range f.src.Log.Holding(f.segment).Walk(ctx, from, p.Last.Number) {
		if err == nil {
			err = p.otherCluster(s.Header)
		}
		if err != nil {
			return fmt.Errorf("reading the log after revision %d: %w", f.Revision(), err)
		}
		if stop.misplaces(s.Header) {
			return stop.disagree(s.Header)
		}
		if err := f.apply(ctx, s, stop, made); err != nil || f.Reached(stop) {
			return err
		}
		f.say("log", int64(s.Number-p.From.Number), int64(p.Segments))
	}
	return nil
}

func (f *Follower) apply(ctx context.Context, s chain.Segment, stop Cut, made func() error) error {
	if s.Key() != f.segment.Key() {
		f.before = clock.Later(f.segment.To, f.base.At)
	}
	f.resume, f.segment, f.times, f.as.dialect = s.Claimed(), s, s.Sightings(), dialectOf(s.Etcd)
	for _, f.entry = range s.Entries {
		if f.entry.GetIndex() <= f.Index() {
			continue
		}
		before := f.Revision()
		if f.failed = f.applyEntry(ctx, stop); f.failed != nil {
			return f.failed
		}
		if f.Revision() > before {
			if f.changed = f.times[f.times.From(f.Index())].At; made != nil {
				if err := made(); err != nil {
					return err
				}
			}
		}
		if f.Reached(stop) {
			return nil
		}
	}
	return nil
}

// applyEntry applies f.entry, and compares the result with what its segment records.
func (f *Follower) applyEntry(ctx context.Context, stop Cut) error {
	var undecided error
	_, differs, err := f.applyChecked(f.as, f.entry, &f.segment.Header, func() {
		if undecided == nil && f.entry.GetIndex() > f.found.Cut.Index {
			undecided = f.decide(ctx, stop)
		}
	})
	if err = cmp.Or(undecided, err, f.Err()); err != nil {
		return err
	}
	if differs != nil {
		agreed := f.Point()
		agreed.Revision = f.checked
		return fmt.Errorf("%w; the last point that can be read is %s", differs.refusal(), agreed.At())
	}
	return nil
}
