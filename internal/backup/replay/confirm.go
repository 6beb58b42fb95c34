package replay

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// checks compare a Follower's revisions with those that the cluster recorded in the segments. A
// request that is wrongly carried out, or wrongly refused, shifts every later revision.
//
// A segment has bounds, which are equal if the cluster was idle at its end. Otherwise they are a poll
// apart, so its last entries count as checked only after the next segment.
type checks struct {
	checked int64  // the revision up to which the replay is checked
	ended   int64  // the revision at the end of the last segment
	unsure  uint64 // the first entry that only an exact revision can confirm; 0: none
}

// Checked is the revision up to which the Follower's states may be shown.
func (c *checks) Checked() int64 { return c.checked }

// compare is called after each entry of a segment.
func (c *checks) compare(h chain.Header, at answer) error {
	switch {
	case at.Index == h.Ceiling.Index && at.Revision > h.Ceiling.Revision:
		return diverged(h, at, fmt.Sprint("at most ", h.Ceiling.Revision))
	case at.Index < h.Last:
		return nil
	case at.Revision < h.LastRevision:
		return diverged(h, at, fmt.Sprint("at least ", h.LastRevision))
	case h.Ceiling == chain.Bound{Index: h.Last, Revision: h.LastRevision}:
		c.checked, c.unsure = at.Revision, 0
	case c.unsure == 0 && !cluster.HistoryOf(h.Chain).Salvaged(): // which has bounds only where the database ended
		c.checked = max(c.checked, c.ended)
	}
	c.ended = at.Revision
	return nil
}

const restoreInstead = "`quorate restore --etcd` replays the log with the etcd that wrote it"

func diverged(h chain.Header, at answer, recorded string) error {
	return fmt.Errorf("%w: at index %d the cluster's revision was %s, but this log of etcd %s leads to %d here; %s",
		ErrDiverged, at.Index, recorded, h.Etcd, at.Revision, restoreInstead)
}

// Confirm reads on until the present state is checked, or the log ends. The table then holds a
// later state, so the caller saves what it needs before, and uses it only if Confirm succeeds.
func (f *Follower) Confirm(ctx context.Context) error {
	revision, index := f.Revision(), f.Index()
	f.OnChange = nil
	open := func() bool { return f.checked < revision || f.unsureUpTo(index) }
	for s, more := f.segment, true; more && open(); {
		err := f.failed
		if err == nil {
			err = f.apply(s, Cut{}, nil)
		}
		if errors.Is(err, ErrUnreplayable) && f.Revision() >= s.LastRevision {
			break // the cluster did not get past that entry either
		}
		if err == nil && open() {
			s, more, err = f.after(ctx, s.Header)
		}
		if err != nil {
			return err
		}
	}
	if f.unsureUpTo(index) {
		return fmt.Errorf("%w: members of etcd %s may disagree on entry %d, and no later segment has an exact revision that settles it; %s",
			ErrUnchecked, f.segment.Etcd, f.unsure, restoreInstead)
	}
	f.checked = max(f.checked, revision)
	return nil
}

// ErrUnchecked says that the store does not show whether a replayed state is right.
var ErrUnchecked = errors.New("the state cannot be checked")

func (c *checks) unsureUpTo(index uint64) bool { return c.unsure > 0 && c.unsure <= index }

// after reads the next segment of a chain. A missing or damaged one is the end of the log.
func (f *Follower) after(ctx context.Context, h chain.Header) (_ chain.Segment, found bool, err error) {
	next, _, err := f.src.Log.Segment(ctx, h.Epoch, h.Chain, h.Number+1)
	if chain.IsBad(err) || errors.Is(err, store.ErrNotFound) {
		return next, false, nil
	}
	return next, err == nil && next.First == h.Last+1 && next.ClusterID == h.ClusterID, err
}
