package replay

import (
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// Reached is how far the log once went, as far as what is left of it tells, and no less
// than a snapshot with its Log, as Plan.Whole has read it; why is that plan's Damage. Nobody
// but an operator gives up what lies between. One bad segment at the very end may have been
// cut when it was written, and everything ended: then it was never stored.
func Reached(ctx context.Context, src Source, b cluster.Backup, why string) (cluster.Stored, error) {
	last, unreadable, err := lastReadable(ctx, src.Log, chain.ListLatest)
	if err == nil && unreadable > 0 && last.Number == 0 {
		last, unreadable, err = lastReadable(ctx, src.Log, chain.List)
	}
	far := b.Stored().Farther(last.Stored())
	if why != "" && unreadable > 1 { // each held an entry at least
		far.Index++
	}
	return far, err
}

type lister func(context.Context, chain.Objects, cluster.Epoch) ([]chain.Chain, error)

// lastReadable is the end of the last segment that can be read, whatever is damaged or
// missing before it, and how many behind it cannot.
func lastReadable(ctx context.Context, log chain.Reader, list lister) (end cluster.LogEnd, unreadable int, err error) {
	chains, err := list(ctx, log.Objects, 0)
	if err != nil {
		return end, 0, err
	}
	for _, c := range slices.Backward(chains) {
		for n := range c.Backward() {
			if _, end, err = log.Header(ctx, c.Epoch, c.Number, n); !lacks(err) {
				return end, unreadable, err
			}
			unreadable++
		}
	}
	return cluster.LogEnd{}, unreadable, nil
}

// lacks says that a segment is damaged or gone.
func lacks(err error) bool { return chain.IsBad(err) || errors.Is(err, store.ErrNotFound) }

// Mend puts back into the store what it has lost of the log behind a snapshot, as far as
// a copy holds it whole, and says how many segments that were. What is good stays.
func Mend(ctx context.Context, src Source, copied chain.Reader, b cluster.Backup) (mended int, err error) {
	copied.Objects = chain.WithPacks(copied.Objects)
	chains, err := chain.List(ctx, copied.Objects, b.Epoch)
	if err != nil {
		return 0, err
	}
	for _, c := range chains {
		begin, err := from(ctx, copied, c, b.Index)
		if errors.Is(err, chain.ErrNone) {
			continue
		}
		if err != nil && !errors.Is(err, chain.ErrGap) {
			return mended, err
		}
		for n := range c.After(begin.Number).Numbers() {
			did, err := mend(ctx, src, copied, c, n)
			if err != nil {
				return mended, err
			}
			if did {
				mended++
			}
		}
	}
	return mended, nil
}

// mend puts one segment back, if the copy's is the right one. One that has come meanwhile
// is left alone.
func mend(ctx context.Context, src Source, copied chain.Reader, c chain.Chain, number uint64) (did bool, err error) {
	ill, err := wrong(ctx, src.Log, copied, c, number)
	if ill == nil || err != nil {
		return false, err
	}
	key := c.Key(number)
	object, err := copied.Objects.Read(ctx, key)
	if err == nil {
		err = chain.Whole(key, object)
	}
	switch {
	case lacks(err):
		return false, nil
	case err != nil:
		return false, err
	}
	outcome, err := chain.Put(ctx, src.Store, key, object, chain.Known{Damaged: !errors.Is(ill, store.ErrNotFound)})
	return outcome == chain.Written, err
}

// wrong says what is: a segment is gone, or damaged, or it is not the one that the next was
// written after, and the copy's is. Where nobody signs, a header may change and be read.
func wrong(ctx context.Context, log, copied chain.Reader, c chain.Chain, number uint64) (ill, err error) {
	_, ours, err := log.Header(ctx, c.Epoch, c.Number, number)
	if lacks(err) {
		return err, nil
	}
	if err != nil {
		return nil, err
	}
	_, its, err := copied.Header(ctx, c.Epoch, c.Number, number)
	if lacks(err) || its.SHA256 == ours.SHA256 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	next, _, err := log.Header(ctx, c.Epoch, c.Number, number+1)
	if lacks(err) {
		next, _, err = copied.Header(ctx, c.Epoch, c.Number, number+1)
	}
	switch {
	case lacks(err):
		return nil, nil
	case err == nil && next.Previous == its.SHA256:
		return chain.ErrDamaged, nil
	}
	return nil, err
}
