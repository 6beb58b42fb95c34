package chain

import (
	"context"
	"errors"
	"maps"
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
}

func newOutliner(ctx context.Context, st Objects) outliner {
	o := outliner{st, sync.OnceValue(func() hints { return readHints(ctx, st) }), new(sync.Map)}
	if s, ok := ability[interface{ Hints() *sync.Map }](st); ok {
		o.seen = s.Hints()
	}
	return o
}

// all lists an epoch, or with 0 the whole log.
func (o outliner) all(ctx context.Context, epoch cluster.Epoch) (found listing, err error) {
	if hasMarkers(o.st) {
		found, err = o.fromStarts(ctx, epoch)
	}
	if found == nil && err == nil {
		found, err = o.from(ctx, EpochPrefix(epoch), "")
	}
	if errors.Is(err, store.ErrCannotSeek) {
		return listEvery(ctx, o.st, EpochPrefix(epoch))
	}
	return found, err
}

// tail lists from the last hinted end on, or else everything.
func (o outliner) tail(ctx context.Context, epoch cluster.Epoch) (listing, error) {
	if ends := positions(o.hints().Ends, epoch); len(ends) > 0 {
		in := ends[len(ends)-1].id
		found, err := o.from(ctx, EpochPrefix(epoch), in.key(before(o.hintedEnd(in))))
		if len(found) > 0 || err != nil && !errors.Is(err, store.ErrCannotSeek) {
			return found, err
		}
	}
	return o.all(ctx, epoch)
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

// fromStarts lists each known chain from its start, and everything after an epoch's last one.
// It returns nil if there is no hint, or if the store contradicts it.
func (o outliner) fromStarts(ctx context.Context, epoch cluster.Epoch) (listing, error) {
	known := positions(o.hints().Starts, epoch)
	parts, putBack := make([]listing, len(known)), make([]bool, len(known))
	var requests errgroup.Group
	requests.SetLimit(atOnce)
	for i, s := range known {
		prefix, previous := EpochPrefix(epoch), s.key(s.number-1)
		if i+1 < len(known) {
			if prefix = EpochPrefix(s.epoch); known[i+1].epoch == s.epoch {
				prefix = s.folder()
			}
		}
		requests.Go(func() (err error) {
			parts[i], err = o.from(ctx, prefix, previous)
			return err
		})
		if s.number > 1 {
			requests.Go(func() error {
				_, err := WithoutPacks(o.st).Read(ctx, previous)
				putBack[i] = !errors.Is(err, store.ErrNotFound)
				return nil
			})
		}
	}
	err := requests.Wait()
	leadsNowhere := slices.ContainsFunc(parts, func(l listing) bool { return len(l) == 0 })
	if err != nil || len(known) == 0 || leadsNowhere || slices.Contains(putBack, true) {
		return nil, err
	}
	for _, more := range parts[1:] {
		maps.Copy(parts[0], more)
	}
	return parts[0], nil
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
		if in, _, ok := locate(after); ok {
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
		if err := concurrently(len(at), func(i int) error {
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

// concurrently calls do for each i below n, and returns the first error.
func concurrently(n int, do func(i int) error) error {
	var all errgroup.Group
	all.SetLimit(atOnce)
	for i := range n {
		all.Go(func() error { return do(i) })
	}
	return all.Wait()
}
