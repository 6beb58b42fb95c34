package meter

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/top"
)

// slowest keeps the slowest requests of each slot.
type slowest struct {
	// A request that ends before until must take longer than floor to be kept. Most do not, and take no lock.
	until, floor atomic.Int64

	mu   sync.Mutex
	kept [slots][top.SlowestListed]slow
}

type slow struct {
	ended             time.Duration
	op                operation
	failed            bool
	clientLen, keyLen uint8
	client            [maxName]byte
	key               [maxKey]byte
	top.Counts
}

func (s *slowest) offer(now time.Duration, c *call) {
	if c.Time == 0 || int64(now) < s.until.Load() && int64(c.Time) <= s.floor.Load() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if int64(now) >= s.until.Load() {
		s.kept[now/slotTime%slots] = [top.SlowestListed]slow{}
		s.until.Store(int64((now/slotTime + 1) * slotTime))
	}
	kept := &s.kept[(time.Duration(s.until.Load())/slotTime-1)%slots]
	if to := fastest(kept); c.Time > to.Time {
		to.ended, to.op, to.failed, to.Counts = now, c.op, c.failed, c.Counts
		to.clientLen, to.keyLen = uint8(len(c.client.appendTo(to.client[:0]))), uint8(copy(to.key[:], c.key))
	}
	s.floor.Store(int64(fastest(kept).Time))
}

func fastest(all *[top.SlowestListed]slow) *slow {
	least := &all[0]
	for i := range all {
		if all[i].Time < least.Time {
			least = &all[i]
		}
	}
	return least
}

func (s *slowest) list(now time.Duration) (all []top.Request) {
	s.mu.Lock()
	kept := s.kept
	s.mu.Unlock()
	for _, slot := range kept {
		for _, r := range slot {
			if age := now - r.ended; r.Time > 0 && age < top.Window {
				all = append(all, top.Request{At: time.Now().Add(-age), Client: decodeClient(r.client[:r.clientLen]), Operation: operations[r.op].name,
					Key: escaped(r.key[:r.keyLen]), Duration: r.Time, BytesIn: r.BytesIn, BytesOut: r.BytesOut, Failed: r.failed})
			}
		}
	}
	return top.Slowest(all)
}
