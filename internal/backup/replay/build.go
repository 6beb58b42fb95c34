package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"path/filepath"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
)

// ErrDiverged says that the replay does not hash as the live cluster did: a bug,
// of etcd or of ours, or an etcd of another version. Nothing is kept.
var ErrDiverged = errors.New("the replayed data differs from the live cluster's")

// errPassed says that a snapshot is behind the cut after all.
var errPassed = errors.New("the snapshot is newer than the restore point")

// Result is what was built.
type Result struct {
	Plan     Plan   `json:"plan"`
	Index    uint64 `json:"raft_index"`
	Revision int64  `json:"revision"` // before it is bumped
	Entries  int    `json:"entries"`  // of the log that were applied
	Checked  int64  `json:"checked"`  // the last revision at which it hashed as the live cluster did; 0: none could be compared

	// Mismatch is an ErrDiverged if the etcd version that wrote the log does not reach the recorded
	// revisions. The data is built all the same, because no other replay would do better.
	Mismatch  error `json:"-"`
	unsettled string
}

// Progress hears how far a restore is: bytes of the snapshot, then segments.
type Progress func(what string, done, total int64)

// Build makes the targets' data directories by a plan; see backup.RestoreAll for what is left on
// an error. Another process applies the log (Work): the program's main must be ready to be that
// process, by Subcommand.
func Build(ctx context.Context, src Source, p Plan, say Progress, into ...backup.Target) (Result, error) {
	return BuildThen(ctx, src, p, say, nil, into...)
}

// BuildThen is Build with a further change of the database, once that has reached the plan's end.
func BuildThen(ctx context.Context, src Source, p Plan, say Progress, then func(db string) error, into ...backup.Target) (Result, error) {
	r := Result{Plan: p, Index: p.Base.Index, Revision: p.Base.Revision}
	p.Cut = p.stop()
	if say != nil {
		into[0].Progress = func(done int64) { say("snapshot", done, p.Base.Size) }
	}
	var amend backup.Amendment
	if p.Segments > 0 || p.Cut.exact() {
		amend.Do = func(ctx context.Context, db string) error { return p.amend(ctx, src, db, say, &r) }
		amend.Room = p.room()
	} else if p.latest > 0 {
		amend.Do = func(_ context.Context, db string) error { return p.timely(db) }
	}
	if first := amend.Do; then != nil {
		amend.Do = func(ctx context.Context, db string) error {
			if first != nil {
				if err := first(ctx, db); err != nil {
					return err
				}
			}
			return then(db)
		}
	}
	err := backup.RestoreAll(ctx, src.Store, p.Base, amend, into...)
	return r, err
}

// room is the free space that applying the log needs.
func (p Plan) room() int64 {
	const room = 64 << 20 // what the log overwrites takes none, and the replay watches the disk
	switch {
	case p.Segments == 0 && !p.Cut.exact():
		return 0
	case !Replays(p.Etcd):
		return room + p.Base.Size + 2*roundSize // another etcd's log, and a trial's copy
	}
	return room
}

// Needs returns the free space that Build needs for one target.
func (p Plan) Needs() int64 { return backup.RestoreNeeds(p.Base, p.room()) }

// amend brings the snapshot's database to the cut.
func (p Plan) amend(ctx context.Context, src Source, db string, say Progress, r *Result) error {
	db, err := filepath.Abs(db)
	if err != nil {
		return err
	}
	if err := p.timely(db); err != nil {
		return err
	}
	if err := p.spliced(ctx, src.Log, db); err != nil {
		return err
	}
	b := &bench{ctx: ctx, src: src, plan: p, db: db, round: roundSize}
	defer b.clear()
	if err := b.walk(say); err != nil {
		return err
	}
	if err := b.end(); err != nil {
		return err
	}
	r.Index, r.Revision, r.Checked, r.Entries = b.at.Index, b.at.Revision, b.at.Checked, int(b.at.Index-b.from)
	if r.unsettled = b.found.unsettled(r.Index); b.mismatch != nil {
		r.Mismatch = b.mismatch.err()
	}
	return p.arrived(b.at)
}

// timely refuses a snapshot that holds more than its manifest says, written after the
// moment that is wanted.
func (p Plan) timely(db string) error {
	if p.latest == 0 {
		return nil
	}
	index, err := backup.IndexOf(db)
	if err == nil && index > p.latest {
		err = fmt.Errorf("%w: %s is at index %d, but only entries up to %d are known to have been committed at %s", errPassed, p.Base.Key, index, p.latest, p.Cut)
	}
	return err
}

// bench is where a database is worked on: by a worker of ours, or by an etcd of
// the minor that wrote the log.
type bench struct {
	ctx  context.Context
	src  Source
	plan Plan
	db   string

	round int           // bytes of entries that another etcd gets at a time
	own   *worker       // nil while none of ours has the database open
	other *elder        // nil unless entries wait for an etcd of another minor
	check *chain.HashKV // what such entries are to be held against in the end
	from  uint64        // where the database was; 0: not known yet
	wants int64         // the revision to arrive at, if the plan's cut is not that
	at    answer

	last        chain.Header // of the last segment
	interpreted bool         // by Source.interprets
	tried       bool         // a trial has run
	found       finding      // by it
	mismatch    *mismatch
}

func (p Plan) passedBy(at answer) error {
	return fmt.Errorf("%w: %s is at index %d and revision %d, after %s", errPassed, p.Base.Key, at.Index, at.Revision, p.Cut)
}

// segments reads the plan's log. The caller stops at the first error.
func (p Plan) segments(ctx context.Context, src Source, say Progress) iter.Seq2[chain.Segment, error] {
	return func(yield func(chain.Segment, error) bool) {
		whole := max(p.Base.Index, p.From.Index)
		for s, err := range src.Log.Walk(ctx, p.From, p.Last.Number) {
			if err != nil {
				err = fmt.Errorf("reading the log after index %d: %w", whole, err)
			}
			if err = cmp.Or(err, p.otherCluster(s.Header)); err == nil && p.stop().misplaces(s.Header) {
				err = p.Cut.disagree(s.Header)
			}
			if !yield(s, err) {
				return
			}
			if whole = s.Last; say != nil {
				say("log", int64(s.Number-p.From.Number), int64(p.Segments))
			}
		}
	}
}

// walk has the segments applied up to the cut.
func (b *bench) walk(say Progress) error {
	if b.plan.Segments == 0 {
		return nil
	}
	for s, err := range b.plan.segments(b.ctx, b.src, say) {
		if err == nil && !b.tried && !Replays(s.Etcd) {
			err = b.try(s.Etcd, say)
		}
		if err == nil && !b.at.Reached {
			err = b.apply(s)
		}
		if err != nil || b.at.Reached {
			return err
		}
	}
	return nil
}

// apply hands a segment to whoever is of its minor.
func (b *bench) apply(s chain.Segment) error {
	if s.Etcd != b.last.Etcd {
		b.interpreted = b.src.interprets(s.Etcd)
	}
	if b.last = s.Header; !Replays(s.Etcd) && !b.interpreted {
		return b.elder(s)
	}
	if err := b.work(); err != nil {
		return err
	}
	err := b.own.apply(s)
	b.at = b.own.at
	return err
}

// work has a worker of ours open the database, unless one has.
func (b *bench) work() (err error) {
	if b.own != nil {
		return nil
	}
	if err := b.elderRest(); err != nil {
		return err
	}
	if b.own, err = startWorker(b.ctx, opening{DB: b.db, Index: b.plan.Cut.Index, Revision: b.plan.Cut.Revision, Premises: b.found.premises}); err != nil {
		return err
	}
	b.at = b.own.at
	if b.from > 0 {
		return nil
	}
	if b.from = b.at.Index; b.plan.Cut.passed(b.at) {
		return b.plan.passedBy(b.at)
	}
	return nil
}

// rest has our worker close the database.
func (b *bench) rest() error {
	if b.own == nil {
		return nil
	}
	err := b.own.close()
	b.at, b.mismatch = b.own.at, cmp.Or(b.mismatch, b.own.at.Mismatch)
	b.clear()
	return err
}

// end has all of it in the file, and knows where it ends.
func (b *bench) end() error {
	if b.found.kept {
		return nil
	}
	if err := b.work(); err != nil {
		return err
	}
	if b.check != nil {
		if err := b.own.apply(chain.Segment{Header: chain.Header{Check: b.check}}); err != nil {
			return err
		}
	}
	if err := b.rest(); err != nil {
		return err
	}
	if b.wants > 0 && b.at.Revision != b.wants {
		return fmt.Errorf("%w: index %d should produce revision %d, but the etcd version that wrote the log produces %d", ErrDiverged, b.at.Index, b.wants, b.at.Revision)
	}
	b.mismatch = cmp.Or(b.mismatch, b.elderMismatch())
	return nil
}

// clear ends what still runs.
func (b *bench) clear() {
	if b.own != nil {
		b.own.stop()
		b.own = nil
	}
}

// arrived holds what was reached against the plan.
func (p Plan) arrived(at answer) error {
	switch {
	case p.Quiet > at.Revision:
		return fmt.Errorf("%w: %s", ErrNothing, p.hole)
	case p.Cut.Revision > at.Revision:
		return fmt.Errorf("the log ends at revision %d, before %s: %w%s", at.Revision, p.Cut, ErrNothing, p.next)
	case p.Cut.Index > at.Index, p.Cut == (Cut{}) && p.Last.Index > at.Index:
		return fmt.Errorf("the log ends at index %d: %w", at.Index, ErrGap)
	}
	return nil
}
