package chain

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// ErrNone says that no segment is the wanted one.
var ErrNone = errors.New("no such segment in the chain")

// ErrGap says that a chain does not hold the entry after a snapshot.
var ErrGap = errors.New("the chain does not continue from that index")

// recent is a little more than an hour of segments.
const recent = 8192

// Search returns the first number of which after is true, where it is false of all before and true
// of all later ones. It looks at the newest segments first, so its cost depends on how far back
// the answer is, and not on the chain's length.
func (c Chain) Search(after func(number uint64) bool) (uint64, bool) {
	all := c.spans()
	count := all.len()
	low, high := 0, count
	for back := recent; back < count; back *= 8 {
		if !after(all.at(count - back)) {
			low = count - back + 1
			break
		}
		high = count - back
	}
	i := low + sort.Search(high-low, func(i int) bool { return after(all.at(low + i)) })
	if i == count {
		return 0, false
	}
	return all.at(i), true
}

// Find is the first segment of which found is true, where it is false of all
// before and true of all after: it reads a few of them. ErrNone when there is
// none.
func (r Reader) Find(ctx context.Context, c Chain, found func(Header) bool) (first Header, failed error) {
	_, ok := c.Search(func(n uint64) bool {
		if failed != nil {
			return true
		}
		var h Header
		if h, _, failed = r.Header(ctx, c.Epoch, c.Number, n); failed == nil && !found(h) {
			return false
		}
		first = h
		return true
	})
	switch {
	case errors.Is(failed, store.ErrNotFound) && !c.isExact(): // a hole
		if c, failed = relist(ctx, r.Objects, c, c.Last(), spans.with); failed != nil {
			return Header{}, failed
		}
		return r.Find(ctx, c, found)
	case !ok:
		return Header{}, ErrNone
	}
	return first, failed
}

// Around returns a few hundred segments around the one that Find would return if none were bad.
// It believes headers without checking their signatures, so the caller checks each segment.
func (r Reader) Around(ctx context.Context, c Chain, found func(Header) bool) (_ Chain, failed error) {
	last := c.Last()
	if last-c.First() < page/2 {
		return Exact(ctx, r.Objects, c, last)
	}
	at, ok := c.Search(func(number uint64) bool {
		for n := number; failed == nil && n <= min(number+tailMargin, last); n++ {
			object, err := r.Objects.Read(ctx, c.Key(n))
			if h, _, damage := Peek(c.Key(n), object); err == nil && damage == nil {
				return found(h)
			}
			if !errors.Is(err, store.ErrNotFound) && !IsBad(err) {
				failed = err
			}
		}
		return true
	})
	if failed != nil {
		return c, failed
	}
	if !ok {
		at = last
	}
	return Exact(ctx, r.Objects, c.Between(before(at), at+page/2), last)
}

// From is where to begin a Walk for all entries after an index: the end of the
// segment before the one that holds index+1. ErrNone when the chain does not
// reach so far; ErrGap when it goes on later, with where that is.
func (r Reader) From(ctx context.Context, c Chain, index uint64) (cluster.LogEnd, error) {
	h, err := r.behind(ctx, c, index)
	switch {
	case err != nil:
		return cluster.LogEnd{}, err
	case h.First > index+1:
		return h.Claimed(), fmt.Errorf("%w: it begins at index %d, after %d", ErrGap, h.First, index+1)
	}
	return h.Claimed(), nil
}

// endedUnsigned reports that a chain is from before signing was turned on, and claims to hold nothing
// after an index. A forger gains no more by that claim than by deleting the chain.
func (r Reader) endedUnsigned(ctx context.Context, c Chain, index uint64) bool {
	_, _, first := r.Header(ctx, c.Epoch, c.Number, c.First())
	object, err := r.Objects.Read(ctx, c.Key(c.Last()))
	last, _, damage := Peek(c.Key(c.Last()), object)
	return errors.Is(first, seal.ErrUnsigned) && err == nil && damage == nil && last.Last <= index
}

// behind is the first segment that holds anything after an index. Earlier ones do not matter if they
// are damaged, archived or signed by a former key. So a second search takes every unusable
// segment for an earlier one, and its result counts if it holds the very next entry.
func (r Reader) behind(ctx context.Context, c Chain, index uint64) (Header, error) {
	h, err := r.Find(ctx, c, func(h Header) bool { return h.Last > index })
	if err == nil || errors.Is(err, ErrNone) {
		return h, err
	}
	switch last, _, failed := r.Header(ctx, c.Epoch, c.Number, c.Last()); {
	case failed == nil && last.Last <= index, errors.Is(failed, seal.ErrUnsigned) && r.endedUnsigned(ctx, c, index):
		return Header{}, ErrNone
	case failed != nil && !IsBad(failed): // the store fails
		return Header{}, failed
	}
	var next Header
	c.Search(func(n uint64) bool {
		h, _, err := r.Header(ctx, c.Epoch, c.Number, n)
		if err == nil && h.Last > index {
			next = h
		}
		return err == nil && h.Last > index
	})
	if next.Last > index && next.First <= index+1 {
		return next, nil
	}
	return h, err
}
