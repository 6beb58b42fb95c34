package chain

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// This file keeps listings away from the delete markers that pruning and packing leave in a
// versioned S3 bucket. The hint says where each chain started when it was written. The packs say
// what has been deleted since, so a hint that is old or missing costs only a few requests.

const (
	// thousand is how many segments share a key but for its last three digits. A listing of
	// that prefix cannot run into the markers after them.
	thousand = 1000
	// shortGap is the most segments between two packs that are listed by such prefixes.
	shortGap = 2 * thousand
	// maxGuessed bounds the chains that are listed only because a later one has packs.
	maxGuessed = 64
)

// fromStarts lists each known chain from its start, and everything after an epoch's last one.
// It returns nil if it knows no chain, or if the store contradicts the hint.
func (o outliner) fromStarts(ctx context.Context, epoch cluster.Epoch) (listing, error) {
	known := positions(o.hints().Starts, epoch)
	var oldest position
	if len(known) > 0 {
		oldest = known[0]
	}
	packed, err := packsFrom(ctx, o.st, epoch, oldest)
	if known = withPackedChains(known, packed, epoch); err != nil || len(known) == 0 {
		return nil, err
	}
	parts, putBack := make([]listing, len(known)), make([]bool, len(known))
	var requests errgroup.Group
	requests.SetLimit(atOnce)
	for i, s := range known {
		prefix := EpochPrefix(epoch)
		if i+1 < len(known) {
			if prefix = EpochPrefix(s.epoch); known[i+1].epoch == s.epoch {
				prefix = s.folder()
			}
		}
		own, _ := cluster.First(packed, func(c Chain) bool { return c.id() == s.id })
		packs := slices.DeleteFunc(own.Packs(), func(p Part) bool { return p.Last < s.number })
		requests.Go(func() (err error) {
			parts[i], err = o.aroundPacks(ctx, prefix, s, packs)
			return err
		})
		if s.number > 1 {
			requests.Go(func() error {
				putBack[i] = !isDeleted(ctx, o.st, s.key(s.number-1))
				return nil
			})
		}
	}
	err = requests.Wait()
	// An earlier chain without segments has expired. If the last has none, the hint is ahead of the store.
	leadsNowhere := len(parts[len(parts)-1]) == 0
	if err != nil || leadsNowhere || slices.Contains(putBack, true) {
		return nil, err
	}
	for _, more := range parts[1:] {
		maps.Copy(parts[0], more)
	}
	return parts[0], nil
}

// packsFrom lists the packs of an epoch, or with 0 of all, that end at or after a position.
// The zero position is the front.
func packsFrom(ctx context.Context, st Objects, epoch cluster.Epoch, p position) ([]Chain, error) {
	found := listing{}
	return found.chains(found.addPacks(ctx, st, under(packPrefix, epoch), p))
}

// withPackedChains adds the later chains that have packs, and every chain that may lie before them.
func withPackedChains(known []position, packed []Chain, epoch cluster.Epoch) []position {
	next := id{max(epoch, 1), 1}
	if n := len(known); n > 0 {
		next = id{known[n-1].epoch, known[n-1].chain + 1}
	}
	for _, c := range packed {
		var more []position
		for next.compare(c.id()) <= 0 {
			if more = append(more, position{next, 1}); len(more) > maxGuessed {
				return known
			}
			if next.chain++; next.epoch < c.Epoch {
				next = id{next.epoch + 1, 1}
			}
		}
		known = append(known, more...)
	}
	return known
}

func (in id) compare(other id) int {
	return cmp.Or(cmp.Compare(in.epoch, other.epoch), cmp.Compare(in.chain, other.chain))
}

// aroundPacks lists the segments under a prefix from a chain's start on. It leaves out the numbers
// that packing has deleted.
func (o outliner) aroundPacks(ctx context.Context, prefix string, start position, packs []Part) (listing, error) {
	var between []store.Object
	next := start.number
	for i, packed := range o.swept(ctx, start, packs) {
		if packed.First > next+shortGap {
			pruned := i == 0 && isDeleted(ctx, o.st, start.key(next)) && isDeleted(ctx, o.st, start.key(packed.First-1))
			if !pruned {
				break
			}
		} else if packed.First > next {
			left, err := o.listShort(ctx, start.id, next, packed.First-1)
			if err != nil {
				return nil, err
			}
			between = append(between, left...)
		}
		// An interrupted packer may have left some of the last segments, which it deletes together.
		next = max(next, packed.First, packed.Last+1-min(packed.Last, atOnce))
	}
	found, err := o.from(ctx, prefix, start.key(next-1))
	if err == nil {
		found.add(between)
	}
	return found, err
}

// swept returns the stretches of the packs whose segments have been deleted. The others must stay in
// view, so that the next packer deletes them.
func (o outliner) swept(ctx context.Context, start position, packs []Part) spans {
	if len(packs) > 0 && packs[0].holds(start.number) && !isDeleted(ctx, o.st, start.key(start.number)) {
		return nil
	}
	for len(packs) > 0 && !isDeleted(ctx, o.st, start.key(packs[len(packs)-1].Last)) {
		packs = packs[:len(packs)-1]
	}
	return Chain{packs: packs}.spans()
}

// listShort lists the segments between two numbers, which are close to each other.
func (o outliner) listShort(ctx context.Context, in id, first, last uint64) (all []store.Object, _ error) {
	for n := first / thousand; n <= last/thousand; n++ {
		key := in.key(n * thousand)
		objects, err := ListFrom(ctx, o.st, key[:len(key)-len("000.seg")], in.key(first-1), thousand)
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(objects, func(o store.Object) bool { return o.Key > in.key(last) })...)
	}
	return all, nil
}

// isDeleted reports that the store has proven a segment's own key to be absent.
func isDeleted(ctx context.Context, st Objects, key string) bool {
	_, err := unpacked(st).Read(ctx, key)
	return errors.Is(err, store.ErrNotFound)
}
