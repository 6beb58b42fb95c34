package fence

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// An idle member makes one read every plan.ClaimPoll, for the next entry of the claims. That entry
// also announces a new epoch, except those of plan.CharterPoll. The other reads are rare
// enough to keep three idle members below $2 a month on S3.
const (
	fastPoll    = 200 * time.Millisecond // while a claim is new
	recheckPoll = time.Minute            // of the newest known entry, which a rollback of the store removes
	busyFor     = time.Minute            // after a write, the next bootstrap record is read at every poll
)

// schedule is when Run last read what.
type schedule struct {
	polled, charter, rechecked time.Time
	revision                   int64
	wrote                      time.Time
	urgent                     bool

	// Written by the reads.
	pending atomic.Int32
	failed  atomic.Bool
}

// poll starts the reads that are due, and returns the time until it should be called again.
func (f *Fence) poll(ctx context.Context, s *schedule) time.Duration {
	if f.isCopy && f.conflicts() {
		return plan.ClaimPoll
	}
	o, now := f.Latest().Observation, time.Now()
	epoch, fast := f.watched(o)
	pace, since := plan.ClaimPoll, now.Sub(s.polled)
	if fast {
		pace = fastPoll
	}
	if s.pending.Load() > 0 && since < plan.ClaimPoll && !s.urgent {
		return min(pace, plan.ClaimPoll-since)
	}
	if revision := o.Etcd.Value().Revision; revision != s.revision {
		s.revision, s.wrote = revision, now
	}
	// The wall clock also passes while the machine is suspended.
	frozen := max(since, now.Round(0).Sub(s.polled.Round(0))) > 2*plan.ClaimPoll
	doubt := frozen || s.failed.Swap(false) || s.pending.Load() > 0 || f.isTold()
	busy := now.Sub(s.wrote) < busyFor && now.Sub(s.charter) >= plan.ClaimPoll-fastPoll
	read := func(do func() error) {
		s.pending.Add(1)
		f.Work.Go(func() {
			defer s.pending.Add(-1)
			if do() != nil {
				s.failed.Store(true)
			}
		})
	}
	if own := plan.OwnEpoch(o); own > 0 && (f.isCopy || o.Ledger.Foreign == "") && (doubt || busy || now.Sub(s.charter) >= plan.CharterPoll) {
		s.charter = now
		read(func() error { return f.readSuccessor(ctx, own) })
	}
	if epoch > 0 {
		recheck := doubt || now.Sub(s.rechecked) >= recheckPoll
		if recheck {
			s.rechecked = now
		}
		read(func() error { return f.readClaims(ctx, epoch, recheck) })
	} else {
		f.noteStore(nil)
	}
	s.polled, s.urgent = now, false
	return pace
}
