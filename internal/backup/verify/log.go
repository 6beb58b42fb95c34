package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// verifyLog walks the chains: all of them, or the newest of the newest backup's
// epoch, if it goes on behind that. What is restored has read its log already.
func (c *Job) verifyLog(ctx context.Context, st *archive.Archive, of []cluster.Backup) (all []Verdict, err error) {
	every := c.All || c.Earlier
	if !c.Earlier && len(of) == 0 || !every && (len(c.Keys) > 0 || c.Deep) {
		return nil, nil
	}
	chains, err := chain.List(ctx, st.Store, 0)
	if err != nil {
		return nil, err
	}
	if !every {
		chains = slices.DeleteFunc(chains, func(l chain.Chain) bool { return l.Epoch != of[0].Epoch || l.History() != of[0].History })
		chains = slices.DeleteFunc(chains[max(len(chains)-1, 0):], func(l chain.Chain) bool {
			h, _, err := st.Log.Header(ctx, l.Epoch, l.Number, l.Last())
			return err == nil && h.Last <= of[0].Index
		})
	}
	for _, l := range chains {
		c.does("checking %d log segments of epoch %d", l.Len(), l.Epoch)
		v, err := verifyChain(ctx, st, l)
		if err != nil {
			return all, err
		}
		if v.Key != "" {
			all = append(all, v)
		}
	}
	return all, nil
}

// verifyChain reads a chain whole. What retention lets go meanwhile, from its beginning
// on, is no damage; there is no verdict on a chain of which nothing is left.
func verifyChain(ctx context.Context, s *archive.Archive, l chain.Chain) (v Verdict, err error) {
	for l.Len() > 0 {
		v = Verdict{Key: fmt.Sprintf("%s%010d/%06d/", chain.Prefix, l.Epoch, l.Number), Epoch: l.Epoch}
		err := walk(ctx, s, l, &v)
		if !archive.IsDamage(err) && !errors.Is(err, store.ErrNotFound) {
			v.Good = err == nil
			return v, err
		}
		left, listing := left(ctx, s, l)
		if listing != nil {
			return v, listing
		}
		if left.Len() > 0 && left.First() == l.First() {
			v.Problem = err.Error()
			return v, nil
		}
		l = left
	}
	return Verdict{}, nil
}

// left is what is there of a chain now, up to where it was listed.
func left(ctx context.Context, s *archive.Archive, l chain.Chain) (chain.Chain, error) {
	chains, err := chain.List(ctx, s.Store, l.Epoch)
	for _, now := range chains {
		if now.Number == l.Number {
			return now.Between(0, l.Last()), err
		}
	}
	return chain.Chain{}, err
}

// walk reads every segment of a chain, each held against the one before.
func walk(ctx context.Context, s *archive.Archive, l chain.Chain, v *Verdict) error {
	first, _, err := s.Log.Header(ctx, l.Epoch, l.Number, l.First())
	if err != nil {
		return err
	}
	v.Size = l.Size()
	signed, encrypted := true, true // only if every segment is
	for segment, err := range s.Log.Walk(ctx, first.Claimed(), l.Last()) {
		if err != nil {
			return err
		}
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
