package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Target is what to restore. The zero Target is everything stored.
type Target struct {
	Cut      replay.Cut
	Snapshot string // the key of the only snapshot to consider; "": the newest usable one
	NoLog    bool   // restore the snapshot alone; only with the zero Cut
	// Live says that the caller asks the cluster whether anything was written after the store's end.
	Live bool
	// Rejected are the snapshots already found unusable, as in Choice.Rejected.
	Rejected []replay.Rejected
}

// Depth is how much Choose reads. Each depth includes the ones before it.
type Depth int

const (
	// List reads the listings, the manifests and the segment headers that locate the target.
	List Depth = iota
	// Headers also checks the snapshot's size, and that an etcd can replay the ends of the log.
	Headers
	// ShortLog also reads every byte of a log of at most shortLog bytes.
	ShortLog
	// EveryByte reads the whole snapshot and the whole log.
	EveryByte
)

const shortLog = 256 << 20

// noteWithin is how long after a time the note of the log's end may take to cover it.
const noteWithin = backup.NoteEvery + 2*time.Second

// Choice is the best way to a target, and what it lacks.
type Choice struct {
	Plan       replay.Plan
	Shortfalls []Shortfall // at most one of each kind
	LogRead    bool        // every byte of the plan's log was read

	Problems []backup.Problem  // the manifests that cannot be used; older ones than the plan's may be left out
	Rejected []replay.Rejected // the snapshots that cannot be used, newest first
}

// Unusable lists the Problems and the Rejected snapshots.
func (c Choice) Unusable() []backup.Problem {
	all := slices.Clone(c.Problems)
	for _, r := range c.Rejected {
		all = append(all, backup.Problem{Key: r.Plan.Base.Key, Err: r.Err})
	}
	return all
}

// NoneUsable reports whether an error of Choose proves that no usable snapshot leads to the target.
func NoneUsable(err error) bool { return errors.Is(err, replay.ErrNothing) || replay.Spoiled(err) }

// Choose plans a restore from the newest snapshot that passes the checks of that depth, and
// the log after it. Whether a shortfall is acceptable is the caller's decision.
//
// replay.ErrNothing means that nothing stored leads to the target. An error that is
// replay.Spoiled means that no snapshot which does is usable, and Plan is then the first one
// tried. With either, Problems and Rejected are set. Other errors say nothing of the backups.
func (s *Archive) Choose(ctx context.Context, t Target, depth Depth) (c Choice, err error) {
	ch := chooser{Archive: s, target: t, depth: depth, good: map[string]bool{}}
	for try := range 3 {
		c, err = ch.choose(ctx)
		pruned := errors.Is(err, store.ErrNotFound) && !replay.Spoiled(err) // since it was listed
		finished := try == 0 && c.Shortfall(BackupsRolledBack) != nil       // a backup may have been, since then
		if !pruned && !finished {
			break
		}
	}
	// An agent that runs is about to note what has happened until now.
	for err == nil && c.Plan.AfterEnd() && c.Shortfall(NotStored) != nil && time.Since(t.Cut.Time).Abs() < noteWithin+ch.tail.Delay {
		if err = clock.Sleep(ctx, time.Second); err == nil {
			c, err = ch.choose(ctx)
		}
	}
	return c, err
}

// chooser is one call of Choose. It checks no snapshot twice.
type chooser struct {
	*Archive
	target Target
	depth  Depth
	good   map[string]bool // by key
	tail   backup.LogTail  // as last read
}

func (ch *chooser) choose(ctx context.Context) (c Choice, err error) {
	t, src := ch.target, ch.Source()
	everything := t.Cut == replay.Cut{} && t.Snapshot == ""
	var noted cluster.LogEnd
	if everything && !t.NoLog { // before the listing, because the log only grows
		if noted, err = backup.NotedLog(ctx, ch.Sealed, ch.Cluster); err != nil {
			return c, err
		}
	}
	if !t.Cut.Time.IsZero() && !t.Live { // likewise
		ch.tail, _ = backup.NotedTail(ctx, ch.Sealed, ch.Cluster) // without it, only a time after the log is refused
	}
	var l replay.Listing
	l, c.Plan, err = ch.plan(ctx)
	c.Problems, c.Rejected = l.Problems, ch.target.Rejected
	if err != nil {
		return c, err
	}
	if ch.depth == EveryByte || ch.depth == ShortLog && c.Plan.Bytes <= shortLog {
		if c.Plan, err = c.Plan.Whole(ctx, src); err != nil {
			return c, err
		}
		c.LogRead = true
	}
	if err := c.Plan.Unread(); err != nil {
		return c, err
	}
	c.addLosses()
	if err := c.Plan.Unwatched(ch.tail); err != nil && !t.Live && len(c.Shortfalls) == 0 {
		c.add(NotStored, err)
	}
	if everything {
		err = c.addRollbacks(ctx, ch.Sealed, noted)
	}
	if err == nil && ch.depth >= Headers {
		err = c.addIf(MissingEtcd, src.Applicable(ctx, c.Plan), replay.ErrOtherMinor)
	}
	return c, err
}

// plan reads the older manifests and log only if the newest snapshot before the target is not enough.
func (ch *chooser) plan(ctx context.Context) (l replay.Listing, p replay.Plan, err error) {
	t, src := ch.target, ch.Source()
	if src.Log = src.Log.Remembering(); t.NoLog {
		src.Log.Objects = noLog{}
	}
	if t.Snapshot == "" && len(t.Rejected) == 0 {
		var ok bool
		if l, ok, err = replay.ListRecent(ctx, src, t.Cut); ok {
			p, err = ch.newestUsable(ctx, l)
		}
		if (ok || err != nil) && !NoneUsable(err) {
			return l, p, err
		}
	}
	if t.Snapshot != "" {
		l, err = replay.ListOne(ctx, src, t.Snapshot, t.Cut)
	} else {
		l, err = replay.List(ctx, src, t.Cut)
	}
	if err == nil {
		p, err = ch.newestUsable(ctx, l)
	}
	if NoneUsable(err) {
		err = cmp.Or(l.Unread(), err)
	}
	return l, p, err
}

// noLog is a store without segments.
type noLog struct{}

func (noLog) Read(context.Context, string) ([]byte, error)         { return nil, store.ErrNotFound }
func (noLog) List(context.Context, string) ([]store.Object, error) { return nil, nil }

// newestUsable passes over a snapshot only if it is damaged or leads nowhere. A failing store
// must never make an older one look like the best.
func (ch *chooser) newestUsable(ctx context.Context, l replay.Listing) (replay.Plan, error) {
	var unreached error
	for _, b := range l.Snapshots {
		if slices.ContainsFunc(ch.target.Rejected, func(r replay.Rejected) bool { return r.Plan.Base.Key == b.Key }) {
			continue
		}
		p, err := l.Plan(ctx, b, ch.target.Rejected)
		if err == nil {
			err = ch.check(ctx, b)
		}
		switch {
		case errors.Is(err, replay.ErrNothing):
			unreached = cmp.Or(unreached, err)
		case errors.Is(err, backup.ErrDamaged):
			ch.target.reject(p, err)
		default:
			return p, err
		}
	}
	if rejected := ch.target.Rejected; len(rejected) > 0 {
		return rejected[0].Plan, rejected[0].Err
	}
	return replay.Plan{}, unreached
}

func (t *Target) reject(p replay.Plan, err error) {
	t.Rejected = append(slices.Clip(t.Rejected), replay.Rejected{Plan: p, Err: err})
}

// check reads as much of a snapshot as the depth asks for.
func (ch *chooser) check(ctx context.Context, b cluster.Backup) (err error) {
	switch {
	case ch.depth == List || ch.good[b.Key]:
	case ch.depth < EveryByte:
		err = ch.checkSize(ctx, b)
	case ch.ReadSnapshot != nil:
		err = ch.ReadSnapshot(ctx, b)
	default:
		err = backup.Verify(ctx, ch.Sealed, b)
	}
	ch.good[b.Key] = err == nil
	return err
}

func (s *Archive) checkSize(ctx context.Context, b cluster.Backup) error {
	objects, err := s.Sealed.List(ctx, b.Object)
	if err != nil {
		return fmt.Errorf("looking for %s: %w", b.Object, err)
	}
	if !slices.ContainsFunc(objects, func(o store.Object) bool { return o.Key == b.Object && o.Size == b.StoredSize }) {
		return fmt.Errorf("%w: %s is missing from the store or truncated", backup.ErrDamaged, b.Object)
	}
	return nil
}

// Restore calls build with the chosen plan, unless the choice has a Refusal. The snapshot is
// downloaded only by build, so if build finds it replay.Spoiled, Restore chooses again without
// it. Restore returns the last plan that it chose, also with an error.
func (s *Archive) Restore(ctx context.Context, t Target, build func(replay.Plan) error) (replay.Plan, error) {
	for {
		c, err := s.Choose(ctx, t, Headers)
		if err = cmp.Or(err, c.Refusal()); err != nil {
			return c.Plan, err
		}
		if err = build(c.Plan); !replay.Spoiled(err) {
			return c.Plan, s.Explain(ctx, c.Plan, err)
		}
		t.Rejected = c.Rejected
		t.reject(c.Plan, err)
	}
}
