package plan

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// stuckAfter is how long a write may wait while nothing commits. etcd fails it after 7 s.
const stuckAfter = 5 * time.Second

// Backlog follows the writes that wait at the local etcd. A linearizable read proves that
// everything committed is applied, but not that anything can commit: it needs only heartbeats.
// The zero Backlog has nothing waiting.
type Backlog struct {
	commit uint64
	since  time.Time
	isSlow bool
}

// After returns the backlog after one more observation. An idle cluster has none.
//
// proposed says that etcd has a client's proposal in flight. If the link to the leader is down,
// that is all that a follower sees of it, and it counts until something commits or the link is back.
func (b Backlog) After(o Observation, proposed bool) Backlog {
	e := o.Etcd.Value()
	commit := e.Index
	if e.Slow { // its status may be seconds older than its log
		commit = max(commit, o.Disk.Commit)
	}
	if commit != b.commit {
		b = Backlog{commit: commit}
	}
	b.isSlow = e.Slow
	forwarded := o.Care.Own.LinkTo(e.Leader).Failed > 0 && (proposed || !b.since.IsZero())
	switch {
	case !e.Healthy || o.Disk.Index <= commit && !forwarded:
		b.since = time.Time{}
	case b.since.IsZero():
		b.since = o.Now
	}
	return b
}

// Stuck reports that a write has waited too long.
func (b Backlog) Stuck(now time.Time) bool {
	if b.isSlow {
		return sinceOrZero(now, b.since) >= SlowPatience
	}
	return sinceOrZero(now, b.since) >= stuckAfter
}

// Stuck reports that writes through the local etcd do not commit, as this node or the leader's
// agent has seen.
func Stuck(o Observation) bool {
	leader, _ := cluster.ByID(o.Members.Value(), o.Etcd.Value().Leader)
	r, _ := o.reportOf(leader)
	return o.Care.Own.Stuck || r.Care.Stuck
}
