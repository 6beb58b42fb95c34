package mirror

import (
	"context"
	"errors"
	"slices"
	"sort"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// locate finds the segment after which the store must be fed to reach end. Its Number is 0 if that
// is the chain's beginning.
func locate(ctx context.Context, st Store, end cluster.LogEnd) (cluster.LogEnd, error) {
	found, err := probe(ctx, st, end)
	if err == nil && found == 0 && end.Number > 1 {
		found, err = lastListed(ctx, st, end)
	}
	if err != nil {
		return cluster.LogEnd{}, err
	}
	if found == 0 {
		return cluster.LogEnd{Epoch: end.Epoch, Chain: end.Chain}, nil
	}
	seg, err := read(ctx, chain.WithPacks(st), end, found)
	if err != nil {
		return cluster.LogEnd{}, err
	}
	return seg.end, nil
}

// probe finds the last unpacked segment up to end, in a logarithmic number of requests. It returns 0
// if it finds none, or a gap before it. That proves nothing, because the others may be packed or pruned.
func probe(ctx context.Context, st Store, end cluster.LogEnd) (found uint64, failure error) {
	has := func(n uint64) bool {
		if failure != nil {
			return true // ends the search
		}
		_, err := st.Size(ctx, keyOf(end, n))
		if !errors.Is(err, store.ErrNotFound) {
			failure = err
		}
		return err == nil
	}
	found, missing := end.Number, end.Number+1
	for step := uint64(1); found > 0 && !has(found); step *= 2 {
		missing, found = found, found-min(step, found)
	}
	found += uint64(sort.Search(int(missing-found-1), func(i int) bool { return !has(found + 1 + uint64(i)) }))
	if end.Number-found > batch { // an interrupted batch may have left a gap
		for n := found; n > 0 && found-n < batch; n-- {
			if !has(n) {
				return 0, failure
			}
		}
	}
	return found, failure
}

// lastListed returns the store's last segment up to end, or the one before the gap of an interrupted batch.
func lastListed(ctx context.Context, st Store, end cluster.LogEnd) (uint64, error) {
	chains, err := chain.List(ctx, st, end.Epoch)
	i := slices.IndexFunc(chains, func(c chain.Chain) bool { return c.Number == end.Chain })
	if i < 0 {
		return 0, err
	}
	last := chains[i].Between(0, end.Number).Last()
	lastBatch := chains[i].Between(last-min(last, batch), last)
	if last <= batch && lastBatch.First() > 1 { // the gap is in the chain's first batch
		return 0, nil
	}
	if gap, found := lastBatch.Missing(); found {
		return gap - 1, nil
	}
	return last, nil
}
