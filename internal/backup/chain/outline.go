package chain

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

const (
	// page is how many keys one listing asks for. A chain that fills a page is long.
	page = 500
	// tailMargin is how many segments before a chain's last known one are listed too.
	tailMargin = 16
	// atOnce bounds the concurrent requests of one listing, pruning or packing.
	atOnce = 16
)

// outliner lists the unpacked log, and skips the middle of each long chain.
//
// Only a listing with no later key proves a chain's end. A missing segment does not, because there
// may be a hole. Hints therefore only say where to ask, and a wrong one costs only requests.
type outliner struct {
	st    Objects
	hints func() hints
	seen  *sync.Map // this process's own hints: by id, the last number listed
	every bool      // list the middle of long chains too
}

func newOutliner(ctx context.Context, st Objects) outliner {
	o := outliner{st: st, seen: new(sync.Map)}
	o.hints = sync.OnceValue(func() hints {
		h, _ := readHints(ctx, st) // listings work without them
		return h
	})
	if s, ok := ability[interface{ Hints() *sync.Map }](st); ok {
		o.seen = s.Hints()
	}
	return o
}

// all lists an epoch, or with 0 the whole log.
func (o outliner) all(ctx context.Context, epoch cluster.Epoch) (listing, error) {
	if hasMarkers(o.st) {
		found, err := o.fromStarts(ctx, epoch)
		if found != nil || err != nil && !errors.Is(err, store.ErrCannotSeek) {
			return found, err
		}
	}
	return o.fromFront(ctx, epoch)
}

// fromFront is all without the recorded starts, so it passes every delete marker.
func (o outliner) fromFront(ctx context.Context, epoch cluster.Epoch) (listing, error) {
	found, err := o.from(ctx, EpochPrefix(epoch), "")
	if errors.Is(err, store.ErrCannotSeek) {
		return listEvery(ctx, o.st, EpochPrefix(epoch))
	}
	return found, err
}

// tail lists from the last known end on, or else everything.
func (o outliner) tail(ctx context.Context, epoch cluster.Epoch) (listing, error) {
	end, err := o.knownEnd(ctx, epoch)
	if err != nil {
		return nil, err
	}
	if end.number > 0 {
		found, err := o.from(ctx, EpochPrefix(epoch), end.key(before(end.number)))
		if len(found) > 0 || err != nil && !errors.Is(err, store.ErrCannotSeek) {
			return found, err
		}
	}
	return o.all(ctx, epoch)
}

// knownEnd returns a position that the epoch's log has reached, or the zero position. If packing has
// overtaken the hint, delete markers follow it, so the newest pack's end counts instead.
func (o outliner) knownEnd(ctx context.Context, epoch cluster.Epoch) (end position, _ error) {
	if ends := positions(o.hints().Ends, epoch); len(ends) > 0 {
		end.id = ends[len(ends)-1].id
		end.number = o.hintedEnd(end.id)
	} else if starts := positions(o.hints().Starts, epoch); len(starts) > 0 {
		end = starts[len(starts)-1]
		end.number = max(end.number, o.hintedEnd(end.id))
	}
	if !hasMarkers(o.st) {
		return end, nil
	}
	later, err := packsFrom(ctx, o.st, epoch, end)
	if n := len(later); n > 0 {
		end.id = later[n-1].id()
		end.number = max(later[n-1].Last(), o.hintedEnd(end.id))
	}
	return end, err
}

// before returns the number after which to list, to get a segment and its margin.
func before(number uint64) uint64 { return number - min(number, tailMargin) }

// hintedEnd returns a number that the chain once had, or 0.
func (o outliner) hintedEnd(in id) (end uint64) {
	if seen, ok := o.seen.Load(in); ok {
		end = seen.(uint64)
	}
	for _, p := range positions(o.hints().Ends, in.epoch) {
		if p.id == in {
			end = max(end, p.number)
		}
	}
	return end
}

// from lists the segments under a prefix, after a key.
func (o outliner) from(ctx context.Context, prefix, after string) (listing, error) {
	found, long := listing{}, map[id]bool{}
	objects, err := o.page(ctx, prefix, after)
	for err == nil {
		if found.add(objects); len(objects) < page {
			for in := range long {
				o.seen.Store(in, found[in].Last())
			}
			return found, nil
		}
		after = objects[page-1].Key
		if in, _, ok := locate(after); ok && !o.every {
			long[in] = true
			objects, err = o.skip(ctx, prefix, found[in])
		} else {
			objects, err = o.page(ctx, prefix, after)
		}
	}
	return nil, err
}

// page returns less than a page only where the segments end.
func (o outliner) page(ctx context.Context, prefix, after string) ([]store.Object, error) {
	objects, err := ListFrom(ctx, o.st, prefix, after, page)
	return slices.DeleteFunc(objects, func(o store.Object) bool { return o.Key >= packPrefix }), err
}

// skip returns a page near the end of c, and adds to c what it has passed over.
func (o outliner) skip(ctx context.Context, prefix string, c *Chain) ([]store.Object, error) {
	in, listed := c.id(), c.Last()
	for _, search := range []bool{false, true} {
		end := o.hintedEnd(in)
		if search {
			if end <= listed && listed < end+NoteEvery { // the next hint may not be due yet, so the end is near
				break
			}
			var err error
			if end, err = o.searchEnd(ctx, in, listed); err != nil {
				return nil, err
			}
		}
		if end <= listed {
			continue
		}
		to := max(before(end), listed)
		objects, err := o.page(ctx, prefix, in.key(to))
		if err != nil || to == listed {
			return objects, err
		}
		if slices.ContainsFunc(objects, func(o store.Object) bool { return strings.HasPrefix(o.Key, in.folder()) && IsKey(o.Key) }) {
			size := c.Size() / int64(c.Len()) * int64(to-listed)
			c.loose = append(c.loose, Part{First: listed + 1, Last: to, Size: size, At: objects[0].ModTime, unlisted: true})
			return objects, nil
		}
	}
	return o.page(ctx, prefix, in.key(listed))
}

// searchEnd returns a segment within a page of the chain's end, given one that exists. Each round
// asks at several numbers at once whether any segment follows.
func (o outliner) searchEnd(ctx context.Context, in id, low uint64) (uint64, error) {
	if s, ok := ability[interface {
		LastKey(context.Context, string) (string, error)
	}](o.st); ok {
		key, _ := s.LastKey(ctx, in.folder()) // the search also works without it
		if _, n, ok := locate(key); ok {
			return n, nil
		}
	}
	const near = page * 4 / 5
	for high := uint64(0); high == 0 || high > low+near; { // no segment follows high; 0: not known
		at := []uint64{low + near, low + near<<3, low + near<<6, low + near<<9, low + near<<12, low + near<<15}
		if quarter := (high - low) / 4; high > 0 {
			at = []uint64{low + quarter, low + 2*quarter, low + 3*quarter}
		}
		next := make([]uint64, len(at))
		if err := Concurrently(len(at), func(i int) error {
			objects, err := ListFrom(ctx, o.st, in.folder(), in.key(at[i]), 2) // one may be another program's file
			for _, o := range objects {
				_, n, _ := locate(o.Key)
				next[i] = max(next[i], n)
			}
			return err
		}); err != nil {
			return 0, err
		}
		for i, n := range next {
			if n <= at[i] {
				high = at[i]
				break
			}
			low = n
		}
	}
	return low, nil
}

// Concurrently calls do for each i below n, 16 at a time, and returns the first error.
func Concurrently(n int, do func(i int) error) error {
	var all errgroup.Group
	all.SetLimit(atOnce)
	for i := range n {
		all.Go(func() error { return do(i) })
	}
	return all.Wait()
}
