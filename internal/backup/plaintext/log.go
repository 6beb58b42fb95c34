package plaintext

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/store"
)

const (
	// samples is how many evenly spaced segments of a chain are read first.
	samples = 64
	// settled is how many encrypted segments in a row end the search: ten minutes of writes. While the
	// agents get their keys one by one, the log changes back and forth with the agent that ships it.
	settled = 1200
)

type segment struct {
	chain.Header // zero if it is damaged or missing
	plain        bool
}

// peek checks no signature. Only a failure of the store is an error.
func peek(ctx context.Context, log chain.Objects, c chain.Chain, number uint64) (s segment, _ error) {
	object, err := log.Read(ctx, c.Key(number))
	if errors.Is(err, store.ErrNotFound) || chain.IsBad(err) {
		return s, nil
	}
	s.Header, _, _ = chain.Peek(c.Key(number), object)
	parts := bytes.SplitN(object, []byte("\n"), 3) // header, signature, body
	s.plain = len(parts) == 3 && !seal.Encrypted(parts[2])
	return s, err
}

// lastPlain returns the number of a chain's last unencrypted segment, or 0. A chain may have
// millions, so it samples them, and reads each one only where encryption began. revision is that of
// the history's newest unencrypted snapshot, or 0: a leader without keys takes one.
func lastPlain(ctx context.Context, log chain.Objects, c chain.Chain, revision int64) (uint64, error) {
	s := search{log: log, chain: c}
	numbers := []uint64{c.Last()}
	for n := c.First(); n < c.Last(); n += 1 + (c.Last()-c.First())/samples {
		numbers = append(numbers, n)
	}
	s.read(ctx, numbers...)
	if revision > 0 {
		if n, found := c.Search(func(n uint64) bool { return s.read(ctx, n).LastRevision > revision }); found && n > s.plain {
			s.readAfter(ctx, n)
		}
	}
	for from := uint64(0); from < s.plain && ctx.Err() == nil; {
		c.After(s.plain).Search(func(n uint64) bool { return !s.read(ctx, n).plain })
		from = s.plain
		s.readAfter(ctx, from)
	}
	if s.unread < s.plain { // it is deleted whatever it holds
		s.err = nil
	}
	return s.plain, cmp.Or(ctx.Err(), s.err)
}

// search remembers the last unencrypted segment that was read, and the last that could not be.
type search struct {
	log           chain.Objects
	chain         chain.Chain
	plain, unread uint64
	err           error // of unread
}

// read returns the first of those segments.
func (s *search) read(ctx context.Context, numbers ...uint64) segment {
	got, errs := make([]segment, len(numbers)), make([]error, len(numbers))
	_ = chain.Concurrently(len(numbers), func(i int) error {
		got[i], errs[i] = peek(ctx, s.log, s.chain, numbers[i])
		return nil
	})
	for i, n := range numbers {
		if errs[i] != nil && n > s.unread {
			s.unread, s.err = n, errs[i]
		} else if got[i].plain {
			s.plain = max(s.plain, n)
		}
	}
	return got[0]
}

func (s *search) readAfter(ctx context.Context, number uint64) {
	for some := range slices.Chunk(slices.Collect(s.chain.Between(number+1, number+settled).Numbers()), samples) {
		if s.read(ctx, some...); s.unread >= some[0] {
			return
		}
	}
}
