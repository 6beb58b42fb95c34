package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
)

// ErrDiffers says that the two stores continue a chain with different segments. That happens if
// the shipper changed while one of them was down. Each chain is valid, and they are never mixed.
var ErrDiffers = errors.New("the two stores hold different segments")

// copyLog copies the segments and packs that to lacks. A chain that differs is no error.
func copyLog(ctx context.Context, from, to Store, late Late) (done int, errs []error) {
	have, err := chain.ListEvery(ctx, from)
	if err != nil {
		return 0, []error{fmt.Errorf("listing the objects to copy: %w", err)}
	}
	there, err := chain.ListEvery(ctx, to)
	if err != nil {
		return 0, []error{fmt.Errorf("listing the destination store: %w", err)}
	}
	copier := logCopier{from: from, to: to, late: late}
	for _, c := range have {
		var held chain.Chain
		if i := slices.IndexFunc(there, func(d chain.Chain) bool { return d.Epoch == c.Epoch && d.Number == c.Number }); i >= 0 {
			held = there[i]
		} else if declines(to, c.Key(c.Last())) {
			continue
		} else if endsAfter(there, c) {
			if err := chain.ForgetStarts(ctx, to); err != nil { // they would hide this chain
				copier.errs = append(copier.errs, fmt.Errorf("resetting the record of where the destination's log starts: %w", err))
			}
		}
		copier.copy(ctx, c, held)
	}
	return copier.done, slices.DeleteFunc(copier.errs, func(err error) bool { return errors.Is(err, ErrDiffers) })
}

// endsAfter reports that the last of the chains is later than c.
func endsAfter(chains []chain.Chain, c chain.Chain) bool {
	if len(chains) == 0 {
		return false
	}
	last := chains[len(chains)-1]
	return last.Epoch > c.Epoch || last.Epoch == c.Epoch && last.Number > c.Number
}

// logCopier copies chains, and collects the results.
type logCopier struct {
	from, to Store
	late     Late
	done     int
	errs     []error
}

// copy copies what held lacks of c, in order, because a segment is of no use without the one before it.
// It stops at a failure, unless the newest snapshot does not need the object and the source has failed twice to return it.
func (l *logCopier) copy(ctx context.Context, c, held chain.Chain) {
	var needed time.Time // the log that was stored from then on follows the newest snapshot
	skipping := false
	for lack := range c.Lacking(held) {
		if ctx.Err() != nil {
			l.errs = append(l.errs, context.Cause(ctx))
			return
		}
		if skipping && lack.Pack == "" && lack.At.Before(needed) {
			continue
		}
		err := l.late.try(ctx, lack.Key, func() error { return l.copyPart(ctx, lack) })
		if err == nil {
			continue
		}
		l.errs = append(l.errs, fmt.Errorf("copying %s: %w", lack.Key, err))
		if lack.Truncated && errors.Is(err, ErrDamaged) { // the destination's may be the good one
			continue
		}
		if !errors.Is(err, ErrUnread) || l.late[lack.Key].pause <= lateMin {
			return
		}
		if lack.Pack == "" {
			if needed, skipping = l.neededSince(ctx), true; !lack.At.Before(needed) {
				return
			}
		}
	}
}

// neededSince returns a time shortly before the newest snapshot, or the zero time.
func (l *logCopier) neededSince(ctx context.Context) time.Time {
	key, _, _ := Last(ctx, l.from)
	if b, ok := Named(key); ok {
		return b.At.Add(-time.Minute)
	}
	return time.Time{}
}

// copyPart does not count a segment that is already there, because a recovery takes a write for a
// sign that the log has grown.
func (l *logCopier) copyPart(ctx context.Context, lack chain.Lack) error {
	var outcome chain.Outcome
	var err error
	if lack.Pack != "" {
		outcome, err = l.putPack(ctx, lack)
	} else {
		outcome, err = l.putSegment(ctx, lack.Key)
	}
	switch {
	case errors.Is(err, store.ErrNotFound): // pruned since it was listed
		return nil
	case errors.Is(err, chain.ErrDamaged):
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	case outcome == chain.Differs:
		return ErrDiffers
	case outcome == chain.Written:
		l.done++
	}
	return err
}

func (l *logCopier) putSegment(ctx context.Context, key string) (chain.Outcome, error) {
	data, err := chain.WithPacks(l.from).Read(ctx, key) // it may have been packed since it was listed
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnread, err)
	}
	return chain.Put(ctx, l.to, key, data, chain.Known{})
}

func (l *logCopier) putPack(ctx context.Context, lack chain.Lack) (chain.Outcome, error) {
	pack, err := l.from.NewReader(ctx, lack.Key)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnread, err)
	}
	defer pack.Close()
	return chain.PutPack(ctx, l.from, l.to, lack, pack)
}
