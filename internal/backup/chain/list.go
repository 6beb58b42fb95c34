package chain

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/slice"
)

// List is every chain of an epoch, or with 0 of all of them, oldest first. It takes a few
// requests for each chain, however long that is, and reads no segment.
func List(ctx context.Context, st Objects, epoch cluster.Epoch) ([]Chain, error) {
	return newOutliner(ctx, st).withPacks(ctx, epoch)
}

func (o outliner) withPacks(ctx context.Context, epoch cluster.Epoch) ([]Chain, error) {
	found, err := o.all(ctx, epoch)
	if err == nil { // in this order, a segment that is being packed is in one of the two
		err = found.addPacks(ctx, o.st, under(packPrefix, epoch), position{})
	}
	return found.chains(err)
}

// ListUnpacked is List without the packs, so the log looks as if they had been pruned.
func ListUnpacked(ctx context.Context, st Objects, epoch cluster.Epoch) ([]Chain, error) {
	found, err := newOutliner(ctx, st).all(ctx, epoch)
	return found.chains(err)
}

// ListLatest is List without the packs that end before the first unpacked segment. So it does not pass
// the delete markers of pruned packs.
func ListLatest(ctx context.Context, st Objects, epoch cluster.Epoch) ([]Chain, error) {
	found, err := newOutliner(ctx, st).all(ctx, epoch)
	var first position
	if loose, _ := found.chains(err); len(loose) > 0 {
		first = position{loose[0].id(), loose[0].First()}
	}
	if err == nil {
		err = found.addPacks(ctx, st, under(packPrefix, epoch), first)
	}
	return found.chains(err)
}

// Tail is ListUnpacked, but may leave out everything before the last few segments.
func Tail(ctx context.Context, st Objects, epoch cluster.Epoch) ([]Chain, error) {
	found, err := newOutliner(ctx, st).tail(ctx, epoch)
	return found.chains(err)
}

// LastOf returns the chain and the number of an epoch's last segment. Both are 0 if there is none.
func LastOf(ctx context.Context, st Objects, epoch cluster.Epoch) (cluster.LogEnd, error) {
	chains, err := Tail(ctx, st, epoch)
	end := cluster.LogEnd{Epoch: epoch}
	if n := len(chains); n > 0 {
		end.Chain, end.Number = chains[n-1].Number, chains[n-1].Last()
	}
	return end, err
}

// ListWith is List if the history is one of the cluster's own, and otherwise lists only that salvaged history.
func ListWith(ctx context.Context, st Objects, epoch cluster.Epoch, h cluster.History) ([]Chain, error) {
	if !h.Salvaged() {
		return List(ctx, st, epoch)
	}
	found, err := listEvery(ctx, st, id{epoch, h.FirstChain()}.folder())
	return found.chains(err)
}

// ListAfter lists every segment and pack of end's epoch after it. If there is none, that is one request.
func ListAfter(ctx context.Context, st Objects, end cluster.LogEnd) (later []Chain, err error) {
	if end.Chain == 0 && hasMarkers(st) {
		return listExactly(ctx, st, end.Epoch)
	}
	objects, err := listAtLeast(ctx, st, EpochPrefix(end.Epoch), Key(end.Epoch, end.Chain, end.Number), math.MaxInt32)
	found := listing{}
	if found.add(objects); err == nil && len(found) > 0 {
		err = found.addPacks(ctx, st, under(packPrefix, end.Epoch), position{})
	}
	all, err := found.chains(err)
	for _, c := range all {
		if c.Number == end.Chain {
			c = c.After(end.Number)
		}
		if c.Number >= end.Chain && c.Len() > 0 {
			later = append(later, c)
		}
	}
	return later, err
}

// ListEvery is List with every object of the log, so its chains are exact. It takes a request for
// every few hundred.
func ListEvery(ctx context.Context, st Objects) ([]Chain, error) {
	if !hasMarkers(st) {
		found, err := listEvery(ctx, st, Prefix)
		return found.chains(err)
	}
	return listExactly(ctx, st, 0)
}

// listExactly is List without skipping the middle of long chains.
func listExactly(ctx context.Context, st Objects, epoch cluster.Epoch) ([]Chain, error) {
	o := newOutliner(ctx, st)
	o.every = true
	return o.withPacks(ctx, epoch)
}

func listEvery(ctx context.Context, st Objects, prefix string) (listing, error) {
	objects, err := listAll(ctx, st, prefix)
	found := listing{}
	found.add(objects)
	return found, err
}

// listing collects chains.
type listing map[id]*Chain

func (l listing) of(in id) *Chain {
	if l[in] == nil {
		l[in] = &Chain{Epoch: in.epoch, Number: in.chain}
	}
	return l[in]
}

func (l listing) add(objects []store.Object) {
	for _, o := range objects {
		if in, n, ok := locate(o.Key); ok {
			l.of(in).loose = append(l.of(in).loose, Part{First: n, Last: n, Size: o.Size, At: o.ModTime})
		} else if in, first, last, ok := parsePackKey(o.Key); ok {
			l.of(in).packs = append(l.of(in).packs, Part{First: first, Last: last, Size: o.Size, At: o.ModTime, Pack: o.Key})
		}
	}
}

// addPacks adds the packs that end at or after a position, and tells a reader of packs about them.
// The zero position is the front.
func (l listing) addPacks(ctx context.Context, st Objects, prefix string, from position) (err error) {
	var objects []store.Object
	if from.number > 0 {
		objects, err = listAtLeast(ctx, st, prefix, from.packsFrom(from.number), math.MaxInt32)
	} else {
		objects, err = st.List(ctx, prefix)
	}
	if reader, ok := ability[*unpacker](st); ok {
		reader.learn(objects)
	}
	l.add(objects)
	return err
}

// chains returns the result of a listing that ended with err.
func (l listing) chains(err error) (all []Chain, _ error) {
	if err != nil {
		return nil, fmt.Errorf("listing the log: %w", err)
	}
	for _, c := range l {
		slices.SortFunc(c.loose, byFirst)
		slices.SortFunc(c.packs, byFirst)
		c.packs = slices.CompactFunc(c.packs, func(a, b Part) bool { return a.Pack == b.Pack })
		all = append(all, *c)
	}
	slices.SortFunc(all, func(a, b Chain) int { return a.id().compare(b.id()) })
	return all, nil
}

// scanBatch is how many listed segments are in memory at once.
const scanBatch = 4000

// eachLoose calls do with the chain's unpacked segments, in order and in batches. It lists what is unlisted.
func eachLoose(ctx context.Context, st Objects, c Chain, do func([]Part) error) error {
	for rest := c.loose; len(rest) > 0; {
		n := 0
		for n < min(len(rest), scanBatch) && !rest[n].unlisted && rest[n].len() == 1 {
			n++
		}
		var err error
		if n > 0 {
			err = do(rest[:n])
		} else {
			err = scan(ctx, st, c.id(), rest[0], do)
		}
		if err != nil {
			return err
		}
		rest = rest[max(n, 1):]
	}
	return nil
}

func scan(ctx context.Context, st Objects, in id, p Part, do func([]Part) error) error {
	for after := in.key(p.First - 1); after < in.key(p.Last); {
		_, done, _ := locate(after)
		limit := int(min(p.Last-done, scanBatch))
		objects, err := listAtLeast(ctx, st, in.folder(), after, limit)
		if err != nil {
			return fmt.Errorf("listing the log: %w", err)
		}
		found := listing{}
		found.add(objects)
		if err := do(found.of(in).Between(p.First, p.Last).loose); err != nil || len(objects) != limit {
			return err
		}
		after = objects[limit-1].Key
	}
	return nil
}

// Exact lists the chain's unlisted segments up to a number, so that holes and sizes are known there.
func Exact(ctx context.Context, st Objects, c Chain, upTo uint64) (Chain, error) {
	return relist(ctx, st, c, upTo, func(all spans, p Part) spans { return append(all, p) })
}

// Runs lists all of a chain in little memory, and returns its stretches without a hole.
func Runs(ctx context.Context, st Objects, c Chain) (runs []Chain, err error) {
	if c, err = relist(ctx, st, c, c.Last(), spans.with); err != nil {
		return nil, err
	}
	return slice.Map(c.spans(), func(p Part) Chain { return c.Between(p.First, p.Last) }), nil
}

func relist(ctx context.Context, st Objects, c Chain, upTo uint64, add func(spans, Part) spans) (Chain, error) {
	front := c.Between(0, upTo)
	if front.isExact() {
		return c, nil
	}
	var listed spans
	if err := eachLoose(ctx, st, front, func(batch []Part) error {
		for _, p := range batch {
			listed = add(listed, p)
		}
		return nil
	}); err != nil {
		return c, err
	}
	now := c
	if now.loose = append(listed, c.After(upTo).loose...); now.Len() == c.Len() {
		return now, nil
	}
	// What is gone may have been packed since the chain was listed.
	now, err := withItsPacks(ctx, st, now)
	if err != nil {
		return c, err
	}
	return withoutPruned(ctx, st, now.Between(c.First(), c.Last()))
}

// withItsPacks returns c with the packs that it has now.
func withItsPacks(ctx context.Context, st Objects, c Chain) (Chain, error) {
	found := listing{}
	_, err := found.chains(found.addPacks(ctx, st, c.id().packFolder(), position{}))
	c.packs = found.of(c.id()).packs
	return c, err
}

// withoutPruned drops the segments before a hole if they are gone too, because pruning has
// overtaken the listing.
func withoutPruned(ctx context.Context, st Objects, c Chain) (Chain, error) {
	for {
		n, missing := c.Missing()
		if !missing {
			return c, nil
		}
		if _, err := WithPacks(st).Read(ctx, c.Key(n-1)); !errors.Is(err, store.ErrNotFound) {
			return c, ctx.Err()
		}
		c = c.After(n)
	}
}
