// Package retention applies the rules of package plan to one store: it deletes old snapshots and
// log, and packs the log that stays. The agent and `backup prune` both use it.
package retention

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// Survey is what a store held at one moment. Take a new one after a deletion.
type Survey struct {
	plan.Inventory
	Policy plan.Retention

	archive *archive.Archive
	chains  []chain.Chain // as Inventory.Chains
}

// Tested are the keys of the snapshots that are known to be good. They all stay.
type Tested struct {
	WithLog    []string // the newest of these also keeps the log after it
	WithoutLog []string
}

// NewSurvey begins with the results of backup.List. The histories of unacknowledged losses keep their newest
// snapshots. With a window, call ListLog before anything is decided.
func NewSurvey(a *archive.Archive, policy plan.Retention, snapshots []cluster.Backup, problems []backup.Problem, tested Tested, losses []cluster.Loss) *Survey {
	pinned := slices.Concat(tested.WithLog, tested.WithoutLog, plan.Unacknowledged(snapshots, losses))
	s := &Survey{Inventory: plan.Inventory{Now: time.Now(), Snapshots: snapshots, Pinned: pinned, Tested: tested.WithLog}, Policy: policy, archive: a}
	for _, p := range problems {
		// Within the window, a key that is missing for an hour must not cost days of log either.
		if b, known := backup.Named(p.Key); known && (policy.Window > 0 || errors.Is(p.Err, backup.ErrUnread)) {
			b.Key = p.Key
			s.Unread = append(s.Unread, b)
		}
	}
	return s
}

// ListLog adds the log. An end of a chain that cannot be read stays unknown, which only keeps more.
func (s *Survey) ListLog(ctx context.Context) (err error) {
	if s.chains, err = chain.List(ctx, s.archive.Store, 0); err != nil {
		return err
	}
	for _, c := range s.chains {
		first, _ := s.peek(ctx, c, c.First())
		last, _, _ := s.archive.Log.Header(ctx, c.Epoch, c.Number, c.Last())
		s.Chains = append(s.Chains, plan.StoredChain{Epoch: c.Epoch, Number: c.Number, First: first.First, Last: last.Last, Size: c.Size()})
	}
	if s.Policy.Window > 0 && len(s.chains) > 0 && len(plan.Dispensable(s.Snapshots, s.Policy, s.Now)) > 0 { // only then is it worth listing every segment
		ranges, err := s.archive.Ranges(ctx, archive.RangeOptions{Known: s.Snapshots})
		s.Starts = ranges.Starts()
		return err
	}
	return ctx.Err()
}

// peek reads a header without checking its signature, because a former key may have signed old segments.
func (s *Survey) peek(ctx context.Context, c chain.Chain, number uint64) (chain.Header, error) {
	object, err := s.archive.Log.Objects.Read(ctx, c.Key(number))
	if err != nil {
		return chain.Header{}, err
	}
	h, _, err := chain.Peek(c.Key(number), object)
	return h, err
}
