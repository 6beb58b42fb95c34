package chain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/store"
)

// Deleter is the part of store.Store that pruning needs.
type Deleter interface {
	Objects
	// Delete is content when the object is not there. It is called concurrently.
	Delete(ctx context.Context, key string) error
}

// Expired returns the beginning of a chain that holds nothing after index. It has only whole
// packs, and never the last segment, which says where the log ends.
func (r Reader) Expired(ctx context.Context, c Chain, index uint64) (Chain, error) {
	keep, err := r.behind(ctx, c, index)
	switch {
	case errors.Is(err, ErrNone):
		keep.Number = c.Last()
	case errors.Is(err, store.ErrNotFound): // another prunes it too
		return c.After(c.Last()), nil
	case err != nil:
		return c.After(c.Last()), fmt.Errorf("pruning chain %d of epoch %d: %w", c.Number, c.Epoch, err)
	}
	first := keep.Number
	for _, p := range c.packs {
		if p.holds(keep.Number) {
			first = min(first, p.First)
		}
	}
	expired := c.Between(0, max(first, 1)-1)
	expired.packs = slices.DeleteFunc(expired.packs, isClipped)
	return expired, nil
}

func isClipped(pack Part) bool {
	_, first, last, _ := parsePackKey(pack.Pack)
	return pack.First != first || pack.Last != last
}

// Drop deletes a chain, the oldest segments first. A pack that is only partly in c stays.
// A failure may leave holes among the first 16 remaining segments of a long chain.
func Drop(ctx context.Context, from Deleter, c Chain) (gone int, err error) {
	packs, width := slices.DeleteFunc(c.Packs(), isClipped), min(1+c.Len()/atOnce, atOnce)
	remove := func(parts []Part, width int) error {
		n, err := deleteParts(ctx, from, c.id(), parts, width)
		gone += n
		return err
	}
	err = eachLoose(ctx, from, c, func(batch []Part) error {
		for len(packs) > 0 {
			older, _ := slices.BinarySearchFunc(batch, packs[0], byFirst)
			if older == len(batch) {
				break
			}
			if err := remove(batch[:older], width); err != nil {
				return err
			}
			if err := remove(packs[:1], 1); err != nil {
				return err
			}
			batch, packs = batch[older:], packs[1:]
		}
		return remove(batch, width)
	})
	if err == nil {
		err = remove(packs, 1)
	}
	if err != nil {
		return gone, fmt.Errorf("deleting from chain %d of epoch %d: %w", c.Number, c.Epoch, err)
	}
	return gone, nil
}

// deleteParts deletes segments and packs, width at a time, and returns how many segments they held.
func deleteParts(ctx context.Context, from Deleter, in id, parts []Part, width int) (gone int, err error) {
	for some := range slices.Chunk(parts, width) {
		if err := Concurrently(len(some), func(i int) error {
			return from.Delete(ctx, cmp.Or(some[i].Pack, in.key(some[i].First)))
		}); err != nil {
			return gone, err
		}
		gone += spans(some).len()
	}
	return gone, nil
}
