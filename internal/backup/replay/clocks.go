package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// The times in a store are by the clocks of whoever wrote. The log's order is
// certain, and its times rise where each writer has minded the one before: so they
// say of a snapshot, too, on which side of a moment it is.

// before are the snapshots that are not surely behind the cut. Of a moment it says,
// too, whether the log goes on after it.
func before(ctx context.Context, log chain.Reader, chains []chain.Chain, listed []cluster.Backup, cut Cut) (all []cluster.Backup, goesOn bool, err error) {
	all = slices.Clone(listed)
	if cut.Time.IsZero() {
		return slices.DeleteFunc(all, func(b cluster.Backup) bool { return beyond(b, cut) }), false, nil
	}
	var parts []parted
	for _, c := range chains {
		p, err := part(ctx, log, c, cut)
		if err != nil { // its beginning, or all of it, may be archived
			if rest, ok := readableBefore(ctx, log, c, cut); ok {
				p, err = part(ctx, log, rest, cut)
			} else if c.StoredAt().Before(cut.Time.Add(-time.Hour)) {
				continue
			}
		}
		if err != nil {
			return nil, false, err
		}
		parts, goesOn = append(parts, p), goesOn || p.early < p.last
	}
	return slices.DeleteFunc(all, func(b cluster.Backup) bool {
		for _, p := range parts {
			if is, known := p.beyond(b); known {
				return is
			}
		}
		return beyond(b, cut)
	}), goesOn, nil
}

// readableBefore leaves out a beginning that the store does not return, if the rest begins before the moment.
func readableBefore(ctx context.Context, log chain.Reader, c chain.Chain, cut Cut) (chain.Chain, bool) {
	if _, _, err := log.Header(ctx, c.Epoch, c.Number, c.Last()); err != nil {
		return c, false
	}
	first, _ := c.Search(func(n uint64) bool {
		_, _, err := log.Header(ctx, c.Epoch, c.Number, n)
		return err == nil
	})
	h, _, err := log.Header(ctx, c.Epoch, c.Number, first)
	return c.After(first - 1), err == nil && !cut.within(h)
}

// parted is a chain that a moment has parted: its entries from first to early came
// before it, those from late to last after it. The segment between may hold both.
type parted struct {
	line                     Line
	first, early, late, last uint64
}

// beyond says on which side a snapshot is, if the chain tells.
func (p parted) beyond(b cluster.Backup) (is, known bool) {
	switch {
	case LineOf(b) != p.line || b.Index < p.first || b.Index > p.last:
		return false, false
	case b.Index <= p.early:
		return false, true
	}
	return true, b.Index >= p.late
}

// part finds where. A chain that is damaged there tells nothing.
func part(ctx context.Context, log chain.Reader, c chain.Chain, cut Cut) (parted, error) {
	begin, err := log.Begin(ctx, c)
	if err != nil {
		return parted{}, unlessBad(err)
	}
	_, end, err := log.Header(ctx, c.Epoch, c.Number, c.Last())
	if err != nil {
		return parted{}, unlessBad(err)
	}
	p := parted{line: lineOfChain(c), first: begin.First, early: end.Index, late: end.Index + 1, last: end.Index}
	h, err := log.Find(ctx, c, cut.within)
	switch {
	case errors.Is(err, chain.ErrNone): // all of it came before
		return p, nil
	case err != nil:
		return parted{}, unlessBad(err)
	}
	p.early, p.late = h.First-1, h.Last+1
	return p, nil
}

func unlessBad(err error) error {
	if chain.IsBad(err) || errors.Is(err, chain.ErrNone) {
		return nil
	}
	return err
}

// agree looks, ever farther from the segment where a moment was found, whether those
// before end before it and those after do not: a log whose times go back may have
// several such places.
func (c Cut) agree(ctx context.Context, log chain.Reader, in chain.Chain, found uint64) error {
	var numbers []uint64
	for step, first, last := uint64(1), in.First(), in.Last(); step <= last-first+1; step += step/2 + 1 {
		for _, n := range []uint64{found - min(step, found), found + step} {
			if first <= n && n <= last {
				numbers = append(numbers, n)
			}
		}
	}
	problems := make([]error, len(numbers))
	_ = chain.Concurrently(len(numbers), func(i int) error {
		switch h, _, err := log.Header(ctx, in.Epoch, in.Number, numbers[i]); {
		case lacks(err):
		case err != nil:
			problems[i] = err
		case c.within(h) != (numbers[i] >= found):
			problems[i] = c.disagree(h)
		}
		return nil
	})
	return cmp.Or(problems...)
}

// disagree tells of a segment on the wrong side of the moment.
func (c Cut) disagree(h chain.Header) error {
	return fmt.Errorf("the log's timestamps are out of order near %s because the nodes' clocks differed (%s wrote segment %d of chain %d at %s); use a revision or index=N instead of a time",
		c, h.By, h.Number, h.Chain, h.To.UTC().Format(time.RFC3339Nano))
}
