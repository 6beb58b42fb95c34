package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// verifyLog reads all of the log, a sample, or what follows the newest snapshot. A restore has
// read its log already.
func (c *Job) verifyLog(ctx context.Context, st *archive.Archive, of []cluster.Backup) (all []Verdict, err error) {
	switch every := c.All || c.Earlier; {
	case !c.Earlier && len(of) == 0, !every && (len(c.Keys) > 0 || c.Deep):
		return nil, nil
	case !every:
		return c.verifyAfter(ctx, st, of[0])
	}
	chains, err := chain.List(ctx, st.Log.Objects, 0)
	if c.Earlier {
		chains = sample(chains, recentSegments)
	}
	for _, l := range chains {
		if c.Earlier {
			l = withoutUnsigned(ctx, st, l)
		}
		for l.Len() > 0 {
			v, err := c.verifyChain(ctx, st, l)
			if err == nil {
				all = withVerdict(all, v)
				break
			}
			if err := c.passOver(ctx, st, err); err != nil {
				return all, err
			}
			l = fromReadable(ctx, st, l.After(max(c.walked+1, l.First())))
		}
	}
	return all, err
}

// verifyAfter reads the newest chain of a snapshot's history, from that snapshot on.
func (c *Job) verifyAfter(ctx context.Context, st *archive.Archive, b cluster.Backup) ([]Verdict, error) {
	chains, err := chain.List(ctx, st.Log.Objects, b.Epoch)
	chains = slices.DeleteFunc(chains, func(l chain.Chain) bool { return l.History() != b.History })
	if len(chains) == 0 {
		return nil, err
	}
	l := chains[len(chains)-1]
	before, err := st.Log.From(ctx, l, b.Index)
	switch {
	case errors.Is(err, chain.ErrNone):
		return nil, nil
	case errors.Is(err, chain.ErrGap) && before.Number < l.First(): // it may begin on a later snapshot
	case archive.IsDamage(err):
		return []Verdict{{Key: keyOf(l), Epoch: l.Epoch, Problem: err.Error()}}, nil
	case err != nil:
		return nil, err
	}
	v, err := c.verifyChain(ctx, st, l.After(before.Number))
	if err != nil {
		return nil, err
	}
	return withVerdict(nil, v), nil
}

// withoutUnsigned leaves out the segments from before signing was turned on.
func withoutUnsigned(ctx context.Context, st *archive.Archive, l chain.Chain) chain.Chain {
	if _, _, err := st.Log.Header(ctx, l.Epoch, l.Number, l.First()); !errors.Is(err, seal.ErrUnsigned) {
		return l
	}
	return fromReadable(ctx, st, l)
}

// fromReadable leaves out a beginning that cannot be read, such as an archived one.
func fromReadable(ctx context.Context, st *archive.Archive, l chain.Chain) chain.Chain {
	first, found := l.Search(func(n uint64) bool {
		_, _, err := st.Log.Segment(ctx, l.Epoch, l.Number, n)
		return err == nil || errors.Is(err, chain.ErrDamaged)
	})
	if !found {
		return chain.Chain{}
	}
	return l.After(first - 1)
}

func keyOf(l chain.Chain) string {
	return fmt.Sprintf("%s%010d/%06d/", chain.Prefix, l.Epoch, l.Number)
}

func withVerdict(all []Verdict, v Verdict) []Verdict {
	if v.Key == "" {
		return all
	}
	return append(all, v)
}

// verifyChain reads a chain, or a part of one. What is pruned meanwhile is no damage, and the
// verdict has no key if nothing is left.
func (c *Job) verifyChain(ctx context.Context, s *archive.Archive, l chain.Chain) (Verdict, error) {
	for l.Len() > 0 {
		v := Verdict{Key: keyOf(l), Epoch: l.Epoch}
		err := c.walk(ctx, s, l, &v)
		if !archive.IsDamage(err) && !errors.Is(err, store.ErrNotFound) {
			v.Good = err == nil
			return v, err
		}
		now, listing := retained(ctx, s, l)
		if listing != nil {
			return v, listing
		}
		if now.Len() > 0 && now.First() <= l.First() {
			v.Problem, v.damaged = err.Error(), l.Key(c.walked+1)
			return v, nil
		}
		l = now.Between(0, l.Last())
	}
	return Verdict{}, nil
}

// prunedAtOnce is among how many of a chain's first numbers chain.Drop can leave holes.
const prunedAtOnce = 16

// retained lists a chain again, without the remains of a running or interrupted pruning. Those
// are the segments before an early hole, if no snapshot continues in them.
func retained(ctx context.Context, s *archive.Archive, l chain.Chain) (chain.Chain, error) {
	chains, err := chain.List(ctx, s.Log.Objects, l.Epoch)
	i := slices.IndexFunc(chains, func(now chain.Chain) bool { return now.Number == l.Number })
	if i < 0 {
		return chain.Chain{}, err
	}
	whole, rest := chains[i], chains[i]
	for n, missing := rest.Missing(); missing && rest.After(n).First() <= whole.First()+prunedAtOnce; n, missing = rest.Missing() {
		rest = rest.After(n)
	}
	if rest.First() == whole.First() {
		return whole, nil
	}
	from, err := s.Log.Begin(ctx, whole)
	to, later := s.Log.Begin(ctx, rest)
	switch err = errors.Join(err, later); {
	case errors.Is(err, store.ErrNotFound): // the pruning has gone on
		return rest, nil
	case archive.IsDamage(err):
		return whole, nil
	case err != nil:
		return whole, err
	}
	snapshots, _, err := backup.List(ctx, s.Sealed)
	if slices.ContainsFunc(snapshots, func(b cluster.Backup) bool {
		return b.Epoch == l.Epoch && b.History == l.History() && from.First <= b.Index+1 && b.Index+1 < to.First
	}) {
		return whole, nil
	}
	return rest, err
}

// walk reads every segment of a chain, each held against the one before.
func (c *Job) walk(ctx context.Context, s *archive.Archive, l chain.Chain, v *Verdict) error {
	start, count := l.First(), l.Len()
	reached := func(number uint64) {
		c.walked = number
		c.does("checking the log of epoch %d, chain %d: %d of %d segments", l.Epoch, l.Number, number+1-start, count)
	}
	reached(start - 1)
	first, _, err := s.Log.Header(ctx, l.Epoch, l.Number, start)
	if err != nil {
		return err
	}
	v.Size = l.Size()
	signed, encrypted := true, true // only if every segment is
	for segment, err := range s.Log.Walk(ctx, first.Claimed(), l.Last()) {
		if err != nil {
			return err
		}
		reached(segment.Number)
		v.Index, v.Revision = segment.Last, segment.LastRevision
		signed, encrypted = signed && segment.Signed, encrypted && segment.Encrypted
	}
	v.Signed, v.Sealed = signed, encrypted
	return nil
}

// isPruned says that a backup is gone, manifest and all.
func isPruned(ctx context.Context, s *archive.Archive, b cluster.Backup) bool {
	_, err := backup.Read(ctx, s.Sealed, b.Key)
	return errors.Is(err, store.ErrNotFound)
}
