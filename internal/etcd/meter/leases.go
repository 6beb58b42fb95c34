package meter

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/sys/clock"
)

// maxLeases is how many leases are followed one by one. Beyond it they are sampled.
const maxLeases = 8192

// leases remembers who was granted each lease on this member. Any member may end one, so
// only etcd knows whether it still exists.
type leases struct {
	mu    sync.Mutex
	byID  map[int64]lease
	level uint8 // a new lease is followed with the probability 1/2^level
}

type lease struct {
	owner string // an encoded client
	level uint8  // it stands for 2^level leases
}

func sampled(level uint8) bool { return rand.Uint64()&(1<<level-1) == 0 }

func (l *leases) add(id int64, owner client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byID == nil {
		l.byID = map[int64]lease{}
	}
	for len(l.byID) >= maxLeases {
		l.thin()
	}
	if delete(l.byID, id); sampled(l.level) { // a client may use an ID again
		var buffer [maxName]byte
		l.byID[id] = lease{string(owner.appendTo(buffer[:0])), l.level}
	}
}

// thin drops about half of the leases, and lets the others stand for them.
func (l *leases) thin() {
	l.level++
	for id, e := range l.byID {
		switch {
		case e.level >= l.level:
		case sampled(l.level - e.level):
			l.byID[id] = lease{e.owner, l.level}
		default:
			delete(l.byID, id)
		}
	}
}

func (l *leases) all() map[int64]lease {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.byID)
}

// sweep forgets the leases that have ended. It asks etcd without holding the lock.
func (l *leases) sweep(e Etcd) {
	for id, was := range l.all() {
		if !e.HasLease(id) {
			l.mu.Lock()
			if l.byID[id] == was {
				delete(l.byID, id)
			}
			l.mu.Unlock()
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.byID) < maxLeases/4 {
		l.level /= 2
	}
}

// byClient returns the number of leases of each encoded client.
func (l *leases) byClient() map[string]int64 {
	held := map[string]int64{}
	for _, e := range l.all() {
		held[e.owner] += 1 << e.level
	}
	return held
}

// sweepEvery keeps short-lived leases from filling the table.
const sweepEvery = 2 * time.Second

// Run forgets ended leases until ctx ends. Call it after Attach.
func (m *Meter) Run(ctx context.Context) {
	for clock.Sleep(ctx, sweepEvery) == nil {
		m.leases.sweep(*m.etcd.Load())
	}
}
