package retention

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Deletion is what is to go.
type Deletion struct {
	Snapshots []cluster.Backup
	Log       []LogPart
	Unread    error // of the chains that stay because they cannot be searched
}

// LogPart is a whole chain, or its beginning.
type LogPart struct {
	chain.Chain
	plan.ChainExpiry
}

// IsEmpty reports that nothing is to go.
func (d Deletion) IsEmpty() bool { return len(d.Snapshots)+len(d.Log) == 0 }

// Bytes is about how much space it frees.
func (d Deletion) Bytes() int64 {
	return slice.Sum(d.Snapshots, storedSize) + slice.Sum(d.Log, LogPart.Size)
}

func storedSize(b cluster.Backup) int64 { return b.StoredSize }

// Decide applies plan.Expire, and finds the segments that it names.
func (s *Survey) Decide(ctx context.Context) Deletion { return s.decide(ctx, s.Inventory) }

func (s *Survey) decide(ctx context.Context, in plan.Inventory) Deletion {
	e := plan.Expire(in, s.Policy)
	d := Deletion{Snapshots: e.Snapshots}
	for i, c := range s.chains {
		part := LogPart{Chain: c, ChainExpiry: e.Chains[i]}
		if !part.Whole {
			if part.Through < max(s.Chains[i].First, 1) {
				continue
			}
			switch expired, err := s.archive.Log.Expired(ctx, c, part.Through); {
			case chain.IsBad(err) && s.isReplaced(ctx, i, part.Through):
				part.Whole = true
			case err != nil || expired.Len() == 0:
				d.Unread = errors.Join(d.Unread, err)
				continue
			default:
				part.Chain = expired
			}
		}
		d.Log = append(d.Log, part)
	}
	return d
}

// isReplaced reports that a later chain of the same history begins before the first entry that is needed.
func (s *Survey) isReplaced(ctx context.Context, i int, through uint64) bool {
	return slices.ContainsFunc(s.chains[i+1:], func(later chain.Chain) bool {
		if later.Epoch != s.chains[i].Epoch || later.History() != s.chains[i].History() {
			return false
		}
		h, err := s.archive.Log.Begin(ctx, later)
		return err == nil && h.First <= through+1
	})
}

// Affects reports that d deletes a snapshot, or may delete the log right after it.
func (s *Survey) Affects(d Deletion, b cluster.Backup) bool {
	return slices.ContainsFunc(d.Snapshots, func(gone cluster.Backup) bool { return gone.Key == b.Key }) ||
		slices.ContainsFunc(d.Log, func(l LogPart) bool {
			whole := s.Chains[slices.IndexFunc(s.Chains, func(c plan.StoredChain) bool { return c.Epoch == l.Epoch && c.Number == l.Number })]
			return l.Epoch == b.Epoch && l.History() == b.History && (b.Index < l.Through || l.Whole && (whole.Last == 0 || b.Index < whole.Last))
		})
}

// Delete deletes the snapshots and then the log, and goes on past failures. say hears of each object
// of the log that is gone, and must be safe for concurrent use. The result omits d.Unread.
func (s *Survey) Delete(ctx context.Context, d Deletion, say func(objects int)) (err error) {
	if len(d.Snapshots) > 0 {
		err = backup.Prune(ctx, s.archive.Sealed, d.Snapshots)
	}
	for _, l := range d.Log {
		from := &skipping{Store: s.archive.Store, say: say}
		_, stopped := chain.Drop(ctx, from, l.Chain)
		err = errors.Join(err, stopped, errors.Join(from.skipped...))
	}
	return err
}

// maxSkipped failures in one chain mean that the store refuses or is down, and not that single objects are locked.
const maxSkipped = 16

// skipping lets a deletion pass a few objects that cannot be deleted. Otherwise one would keep all later log.
type skipping struct {
	*store.Store
	say func(int)

	mu      sync.Mutex
	skipped []error
}

func (s *skipping) Delete(ctx context.Context, key string) error {
	err := s.Store.Delete(ctx, key)
	if err == nil {
		s.say(1)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil || len(s.skipped) == maxSkipped {
		return err
	}
	s.skipped = append(s.skipped, err)
	return nil
}
