package chain

import (
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// A segment that is not at its key may be in a pack. It is deleted only after its pack is stored, so
// it is absent only if a later request finds no pack either. Holds and Absent ask in that order.

// Holds reports whether the store has an object, or a pack with the segment of that key. A damaged one counts.
func Holds(ctx context.Context, st Objects, key string) (bool, error) {
	switch _, err := WithPacks(st).Read(ctx, key); {
	case err == nil, errors.Is(err, ErrDamaged):
		return true, nil
	case errors.Is(err, store.ErrNotFound):
		return false, nil
	default:
		return false, err
	}
}

// Absent returns the stretches of end's chain, from a number up to end, that the store does not
// hold. They are lost or pruned.
func Absent(ctx context.Context, st Objects, from uint64, end cluster.LogEnd) ([]Part, error) {
	list := listFew
	if end.Number > from+page {
		list = listMany
	}
	c, err := list(ctx, st, id{end.Epoch, end.Chain}, from, end.Number)
	if err != nil {
		return nil, err
	}
	return c.absent(from, end.Number), nil
}

// listFew lists a chain around those numbers, a hundred at a time. That needs no store that can seek.
func listFew(ctx context.Context, st Objects, in id, from, to uint64) (Chain, error) {
	found := listing{}
	for n := from; n <= to; n += 100 - n%100 {
		key := in.key(n)
		objects, err := listAll(ctx, st, key[:len(key)-len("00.seg")])
		if err != nil {
			return Chain{}, err
		}
		found.add(objects)
	}
	_, _ = found.chains(nil) // sorts them
	c := *found.of(in)
	if len(c.absent(from, to)) == 0 {
		return c, nil
	}
	return withItsPacks(ctx, st, c)
}

// listMany is listFew without a request for what is packed or pruned.
func listMany(ctx context.Context, st Objects, in id, from, to uint64) (Chain, error) {
	chains, err := List(ctx, st, in.epoch)
	i := slices.IndexFunc(chains, func(c Chain) bool { return c.id() == in })
	if i < 0 {
		return Chain{}, err
	}
	return Exact(ctx, st, chains[i].Between(from, to), to)
}

// absent returns the stretches between two numbers that the chain lacks.
func (c Chain) absent(from, to uint64) (stretches []Part) {
	for _, held := range c.Between(from, to).spans() {
		if held.First > from {
			stretches = append(stretches, Part{First: from, Last: held.First - 1})
		}
		from = held.Last + 1
	}
	if from <= to {
		stretches = append(stretches, Part{First: from, Last: to})
	}
	return stretches
}
