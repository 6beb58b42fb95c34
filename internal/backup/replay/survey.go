package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// Source is where a cluster's snapshots and its log are.
type Source struct {
	Store   backup.Store // with its keys, see backup.Sealed
	Log     chain.Reader
	Cluster string
	Etcds   Etcds         // for a log of another minor; nil: there are none
	Last    *LastSnapshot // optional
}

// ErrNothing says that nothing stored leads to the cut.
var ErrNothing = errors.New("no stored snapshot or log reaches that point")

// earliest names the oldest snapshot, if there is one. Its time is exact, because it may have no log.
func earliest(snapshots []cluster.Backup) string {
	if len(snapshots) == 0 {
		return ""
	}
	b := slices.MinFunc(snapshots, func(a, b cluster.Backup) int { return backup.CompareKeys(a.Key, b.Key) })
	return fmt.Sprintf("; the earliest is revision %d, at %s (index=%d/%d)", b.Revision, Cut{Time: b.At}, b.Epoch, b.Index)
}

// beside tells of a fault together with what it has led to.
func beside(err, bad error) error {
	if bad == nil {
		return err
	}
	return fmt.Errorf("%w: %w", err, bad)
}

// heldBy says that the snapshot alone leads to the cut.
func (c Cut) heldBy(b cluster.Backup) bool {
	return c.Index > 0 && c.Index <= b.Index || c.Revision > 0 && c.Revision <= b.Revision || !c.Time.IsZero() && !c.Time.After(b.At)
}

// beyond says that the snapshot is surely behind the cut.
func beyond(b cluster.Backup, c Cut) bool {
	return c.Index > 0 && b.Index > c.Index || c.Revision > 0 && b.Revision > c.Revision || !c.Time.IsZero() && b.At.After(c.Time)
}

// survey plans a restore from the plan's snapshot: the newest chain that goes on
// from it counts, and when none does the snapshot alone. What a chain lacks before
// that is no matter: a replay holds each segment against the one before from the
// first that it needs on, and never read those before.
func (p Plan) survey(ctx context.Context, src Source, chains []chain.Chain) (Plan, error) {
	cut, b, ended := p.Cut, p.Base, false
	for _, c := range slices.Backward(chains) {
		if lineOfChain(c) != LineOf(b) {
			continue
		}
		begin, err := from(ctx, src.Log, c, b.Index)
		if errors.Is(err, chain.ErrNone) || errors.Is(err, chain.ErrGap) {
			if !ended && p.newer == "" {
				var failed error
				if p.newer, failed = brokenBehind(ctx, src, c, b, begin, err); failed != nil {
					return Plan{}, failed
				}
			}
			ended = ended || errors.Is(err, chain.ErrNone) && !chain.IsBad(err) // by a newer chain, which is whole
			continue
		}
		if err != nil && ended { // an old chain, which may be archived
			if old, _ := storedBefore(ctx, src, c, b); old {
				continue
			}
		}
		if err != nil {
			return Plan{}, err
		}
		p.From = begin
		return p.until(ctx, src, c)
	}
	if cut.Index > b.Index || cut.Revision > b.Revision && p.Damage() == "" {
		return Plan{}, fmt.Errorf("no log continues from %s (index %d, revision %d) to %s: %w%s; the last restorable point before it is revision %d",
			b.Key, b.Index, b.Revision, cut, ErrNothing, because(p.Damage()), b.Revision)
	}
	return p.datedByLog(ctx, src.Log, chains), nil
}

// from is where the log goes on behind an index. Damage before it is no matter;
// damage right behind it is told beside the ErrGap or ErrNone that it makes. With
// ErrGap the end is where the log goes on later.
func from(ctx context.Context, log chain.Reader, c chain.Chain, index uint64) (cluster.LogEnd, error) {
	end, err := log.From(ctx, c, index)
	if !chain.IsBad(err) {
		return end, err
	}
	near, failed := log.Around(ctx, c, func(h chain.Header) bool { return h.Last > index })
	if failed != nil {
		return cluster.LogEnd{}, failed
	}
	var bad error
	for n := range near.Numbers() {
		h, _, err := log.Header(ctx, c.Epoch, c.Number, n)
		switch {
		case chain.IsBad(err):
			bad = cmp.Or(bad, err)
		case err != nil:
			return cluster.LogEnd{}, err
		case h.Last > index && h.First > index+1:
			return h.Claimed(), beside(chain.ErrGap, bad)
		case h.Last > index:
			return h.Claimed(), nil
		default:
			bad = nil
		}
	}
	if near.Last() < c.Last() { // the rest was not read
		bad = cmp.Or(bad, err)
	}
	return cluster.LogEnd{}, beside(chain.ErrNone, bad)
}

// until finds the plan's last segment: the first that may hold the cut. Only an
// index is known for sure; the revision of a segment's end may be greater than
// it says.
func (p Plan) until(ctx context.Context, src Source, c chain.Chain) (Plan, error) {
	c = c.After(p.From.Number)
	needed := c.Last()
	if p.Cut != (Cut{}) {
		if h, err := src.Log.Find(ctx, c, p.Cut.within); err == nil { // otherwise last reports it
			needed = h.Number
		}
	}
	c, err := chain.Exact(ctx, src.Log.Objects, c, needed)
	if err != nil {
		return Plan{}, err
	}
	if c.First() != p.From.Number+1 {
		return Plan{}, fmt.Errorf("segment %d of chain %d has just been deleted: %w", p.From.Number+1, c.Number, store.ErrNotFound)
	}
	if n, missing := c.Missing(); missing {
		p.Broken, c = missingSegment(n, c), c.Between(0, n)
	} else if c.EndsInPack() {
		p.Broken = missingSegment(c.Last()+1, c)
	}
	last, found, err := p.last(ctx, src.Log, c)
	if chain.IsBad(err) {
		p, last, found, err = p.beforeDamage(ctx, src.Log, c)
	}
	if err != nil {
		return Plan{}, err
	}
	if found {
		p.Broken, p.newer = "", ""
	}
	p.stored = c
	p = p.upTo(last)
	if !p.Cut.Time.IsZero() {
		if p, err = p.dated(ctx, src.Log, c, found); err != nil {
			return Plan{}, err
		}
	}
	if end := p.End(); p.Cut.Index > end {
		return Plan{}, fmt.Errorf("the log ends at index %d: %w%s", end, ErrNothing, because(p.Broken))
	}
	return p, nil
}

// upTo is the plan with its log up to the end of a segment, or with none.
func (p Plan) upTo(last cluster.LogEnd) Plan {
	p.stored = p.stored.Between(0, last.Number)
	p.Last, p.Segments, p.Bytes = last, p.stored.Len(), p.stored.Size()
	if p.Segments == 0 {
		p.From = cluster.LogEnd{}
	}
	return p
}

// last finds it by reading few headers, and whether a segment surely holds the
// cut, or lies behind it; the zero LogEnd is none.
func (p Plan) last(ctx context.Context, log chain.Reader, c chain.Chain) (end cluster.LogEnd, found bool, err error) {
	number := c.Last()
	h, err := chain.Header{}, chain.ErrNone
	if p.Cut != (Cut{}) {
		h, err = log.Find(ctx, c, p.Cut.within)
	}
	found = err == nil
	switch {
	case errors.Is(err, chain.ErrNone): // all of it
	case err != nil:
		return end, false, err
	case !p.Cut.Time.IsZero():
		number = h.Number - 1
	default:
		number = h.Number
	}
	if !p.Cut.Time.IsZero() {
		if err := p.Cut.agree(ctx, log, c, number+1); err != nil {
			return end, false, err
		}
	}
	if number < c.First() {
		return end, found, nil
	}
	_, end, err = log.Header(ctx, c.Epoch, c.Number, number)
	return end, found, err
}

// beforeDamage finds it by reading all headers up to the cut or a bad one; without a cut
// it reads the last ones alone.
func (p Plan) beforeDamage(ctx context.Context, log chain.Reader, c chain.Chain) (_ Plan, last cluster.LogEnd, found bool, err error) {
	if p.Cut == (Cut{}) {
		for n := range c.Backward() {
			_, end, err := log.Header(ctx, c.Epoch, c.Number, n)
			if !chain.IsBad(err) {
				return p, end, false, err
			}
			p.Broken = err.Error()
		}
		return p, last, false, nil
	}
	for n := range c.Numbers() {
		h, end, err := log.Header(ctx, c.Epoch, c.Number, n)
		switch {
		case chain.IsBad(err):
			p.Broken = err.Error()
			return p, last, false, nil
		case err != nil:
			return p, last, false, err
		case p.Cut.within(h) && !p.Cut.Time.IsZero():
			return p, last, true, nil
		case p.Cut.within(h):
			return p, end, true, nil
		}
		last = end
	}
	return p, last, false, nil
}

func because(broken string) string {
	if broken == "" {
		return ""
	}
	return ", because " + broken
}

// within is true of the segment that holds the cut and of all after it; of a
// time's, of the first that ends later.
func (c Cut) within(h chain.Header) bool {
	return c.Index > 0 && h.Last >= c.Index || c.Revision > 0 && h.LastRevision >= c.Revision || !c.Time.IsZero() && h.To.After(c.Time)
}

// Applicable checks that there is an etcd for the plan's first and last segment, and for
// every segment that Whole has read. ErrOtherMinor means that one is missing.
func (s Source) Applicable(ctx context.Context, p Plan) error {
	if p.Segments == 0 {
		return nil
	}
	for _, number := range slices.Compact(slices.Concat([]uint64{p.From.Number + 1}, p.upgrades, []uint64{p.Last.Number})) {
		h, _, err := s.Log.Header(ctx, p.Last.Epoch, p.Last.Chain, number)
		if chain.IsBad(err) {
			continue // the log's own fault, which reading it tells
		}
		if err == nil && !s.interprets(h.Etcd) {
			_, err = s.replayer(h.Etcd)
		}
		if err != nil {
			return fmt.Errorf("segment %d: %w", number, err)
		}
	}
	return nil
}

// Spoiled says that an error of Build is its snapshot's alone: another plan may
// lead there.
func Spoiled(err error) bool { return errors.Is(err, backup.ErrDamaged) || errors.Is(err, errPassed) }
