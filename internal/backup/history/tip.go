// Package history checks by content that a member's Raft log continues what the store holds.
// Index and term do not show that: members whose disks were reverted use both again for
// different entries. The check runs before a member adds a snapshot or starts shipping.
package history

import (
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/store"
)

// Tip is the end of an epoch's newest history in the store. The zero value is an empty store.
type Tip struct {
	History  cluster.History
	Snapshot cluster.Backup // the history's newest; no key: none
	Segment  chain.Header   // its last readable one; number 0: none
}

// Index returns the highest Raft index that is stored.
func (t Tip) Index() uint64 { return max(t.Snapshot.Index, t.Segment.Last) }

// ReadTip finds the tip. A recent end of the log, if known, saves a listing.
func ReadTip(ctx context.Context, st backup.Store, log chain.Reader, epoch cluster.Epoch, hint cluster.LogEnd) (Tip, error) {
	newest, err := backup.Newest(ctx, st, epoch)
	if err != nil {
		return Tip{}, err
	}
	return ReadTipFrom(ctx, newest, log, epoch, hint)
}

// ReadTipFrom is ReadTip for a caller that has read the epoch's newest snapshot.
func ReadTipFrom(ctx context.Context, newest cluster.Backup, log chain.Reader, epoch cluster.Epoch, hint cluster.LogEnd) (t Tip, err error) {
	t.Snapshot = newest
	if hint.Epoch == epoch && hint.Number > 0 && hint.History() >= t.Snapshot.History {
		t.Segment = follow(ctx, log, hint)
	}
	if t.Segment.Number == 0 {
		if t.Segment, err = lastSegment(ctx, log, epoch); err != nil {
			return Tip{}, err
		}
	}
	logged := cluster.HistoryOf(t.Segment.Chain)
	t.History = max(t.Snapshot.History, logged)
	if t.Snapshot.History < t.History {
		t.Snapshot = cluster.Backup{}
	}
	if logged < t.History {
		t.Segment = chain.Header{}
	}
	if h := &t.Segment; h.Number > 0 && h.Digest == "" { // of 628f637; needs the key if it is encrypted
		if s, _, err := log.Segment(ctx, epoch, h.Chain, h.Number); err == nil {
			h.Digest = raftlog.Digest(s.Entries)
		}
	}
	return t, nil
}

// maxFollowed is a few seconds of a busy cluster's segments.
const maxFollowed = 16

// follow reads forward from a segment to the end of the log. It returns the zero header if
// that end is not near, or on any error.
func follow(ctx context.Context, log chain.Reader, from cluster.LogEnd) (last chain.Header) {
	if _, err := log.Objects.Read(ctx, chain.Key(from.Epoch, from.Chain+1, 1)); !errors.Is(err, store.ErrNotFound) {
		return last
	}
	for n := range uint64(maxFollowed) {
		h, _, err := log.Header(ctx, from.Epoch, from.Chain, from.Number+n)
		if errors.Is(err, store.ErrNotFound) {
			return last
		}
		if err != nil {
			break
		}
		last = h
	}
	return chain.Header{}
}

// lastSegment passes over a few bad segments in each chain. After a change of the signing
// key all of them are bad, and no restore uses them.
func lastSegment(ctx context.Context, log chain.Reader, epoch cluster.Epoch) (chain.Header, error) {
	for _, list := range []func(context.Context, chain.Objects, cluster.Epoch) ([]chain.Chain, error){chain.Tail, chain.List} {
		chains, err := list(ctx, log.Objects, epoch)
		if err != nil || len(chains) == 0 {
			return chain.Header{}, err
		}
		for _, c := range slices.Backward(chains) {
			for n := range c.Newest(maxFollowed).Backward() {
				h, _, err := log.Header(ctx, epoch, c.Number, n)
				if !chain.IsBad(err) && !errors.Is(err, store.ErrNotFound) {
					return h, err
				}
			}
		}
	}
	return chain.Header{}, nil
}

// After returns the first segment of a history that ends after a Raft index, as a tip to compare with.
// Its number is 0 if there is none.
func After(ctx context.Context, log chain.Reader, epoch cluster.Epoch, h cluster.History, index uint64) (Tip, error) {
	chains, err := chain.List(ctx, log.Objects, epoch)
	t := Tip{History: h}
	for _, c := range chains {
		if c.History() != h || t.Segment.Number > 0 {
			continue
		}
		c.Search(func(n uint64) bool {
			if err != nil {
				return true
			}
			found, _, failed := log.Header(ctx, epoch, c.Number, n)
			if !chain.IsBad(failed) && !errors.Is(failed, store.ErrNotFound) {
				err = failed
			}
			if found.Last > index {
				t.Segment = found
			}
			return found.Last > index
		})
	}
	return t, err
}
