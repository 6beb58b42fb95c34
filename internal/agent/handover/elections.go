package handover

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/cluster"
)

// announcedFor is how long after the start of a transfer a new term counts as its result.
const announcedFor = 10 * time.Second

// elections counts the terms that no leadership transfer announced. The agent that transfers
// first asks every voter's agent to get ready, so each of them can tell.
type elections struct {
	unplanned prometheus.Counter

	mu        sync.Mutex
	announced time.Time
	last      cluster.EtcdState // the newest with a leader
}

func (el *elections) announce(now time.Time) {
	el.mu.Lock()
	defer el.mu.Unlock()
	el.announced = now
}

// observe reports whether e shows a leader that was elected without a transfer.
func (el *elections) observe(now time.Time, running bool, e cluster.EtcdState) bool {
	el.mu.Lock()
	defer el.mu.Unlock()
	last := el.last
	switch {
	case !running: // it may miss a transfer
		el.last = cluster.EtcdState{}
		return false
	case e.Leader == 0:
		return false
	}
	if el.last = e; last.Leader == 0 || last.ClusterID != e.ClusterID || e.Term <= last.Term {
		return false
	}
	planned := now.Sub(el.announced) < announcedFor
	el.announced = time.Time{}
	return !planned
}

// CountElections takes each round's state of the local etcd.
func (ho *Handover) CountElections(now time.Time, running bool, e cluster.EtcdState) {
	if ho.elections.observe(now, running, e) {
		ho.elections.unplanned.Inc()
		ho.Log.Warn("etcd elected a leader without a leadership transfer", "term", e.Term, "leader", e.Leader.String())
	}
}
