package retention

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	// looseTail segments of the newest chain stay unpacked whatever the clocks say. A new shipper looks for them by number.
	looseTail = 16
	// largestPack is about the size at which package chain ends a pack.
	largestPack = 64 << 20
)

// Pack packs what plan.Packable allows, through temporary files in scratch. It goes on past a chain
// that fails. say hears how many segments each step has packed.
func (s *Survey) Pack(ctx context.Context, scratch string, say func(segments int)) (err error) {
	for i, c := range s.chains {
		bound := plan.Packable(s.Inventory, s.Policy, s.Chains[i])
		if i == len(s.chains)-1 {
			c = c.Between(0, c.Newest(looseTail).First())
		}
		if bound.Through > 0 && ctx.Err() == nil {
			err = errors.Join(err, s.packChain(ctx, c, bound, scratch, say))
		}
	}
	return errors.Join(err, ctx.Err())
}

func (s *Survey) packChain(ctx context.Context, c chain.Chain, bound plan.PackBound, scratch string, say func(int)) error {
	loose := c
	for _, p := range c.Packs() {
		loose = loose.After(p.Last)
	}
	if loose.Len() == 0 {
		return nil
	}
	before, err := s.firstBeyond(ctx, loose, bound)
	if err != nil {
		return fmt.Errorf("packing chain %d of epoch %d: %w", c.Number, c.Epoch, err)
	}
	need := min(loose.Between(0, before-1).Size(), largestPack)
	if room, known := s.archive.Room(ctx); known && need > 0 && room.Free < need+need/8 { // the log must not wait for that space
		refusal := fmt.Errorf("%w in %s for a pack of the log; add space", reserve.ErrNoRoom, s.archive.Store)
		return reserve.WithQuarantined(refusal, s.archive.Folder())
	}
	return chain.Pack(ctx, s.archive.Store, c, before, scratch, say)
}

// firstBeyond returns the first segment that stays unpacked. An unusable one counts as its successor.
func (s *Survey) firstBeyond(ctx context.Context, c chain.Chain, bound plan.PackBound) (_ uint64, failed error) {
	isBeyond := func(number uint64) bool {
		for n := number; failed == nil && n < min(number+looseTail, c.Last()); n++ {
			h, err := s.peek(ctx, c, n)
			if err == nil {
				return h.Last > bound.Through || !h.To.Before(bound.Before)
			}
			if n > number && !chain.IsBad(err) && !errors.Is(err, store.ErrNotFound) {
				failed = err
			}
		}
		return true
	}
	first, _ := c.Search(isBeyond) // it is true of the last one
	return first, failed
}
