package backups

import (
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

const (
	// sameClock is the largest difference from another agent's clock that a report's age explains.
	sameClock = 5 * time.Second
	// maxDates is how many snapshots' times are remembered. Only the newest few are asked for.
	maxDates = 8
)

// dates are the times of snapshots on this agent's monotonic clock. A manifest has the wall clock
// of the node that took it, which may differ from the leader's, and either may be stepped later.
type dates struct {
	mu      sync.Mutex
	seen    []date    // oldest first
	ordered time.Time // when this agent ordered the last snapshot that succeeded
}

type date struct {
	key string
	at  time.Time
}

func (d *dates) noteOrdered(b cluster.Backup, at time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.add(b.Key, at)
	if at.After(d.ordered) {
		d.ordered = at
	}
}

// add replaces the key's time. The caller holds mu.
func (d *dates) add(key string, at time.Time) {
	d.seen = append(slices.DeleteFunc(d.seen, func(x date) bool { return x.key == key }), date{key, at})
	d.seen = d.seen[max(len(d.seen)-maxDates, 0):]
}

// OnOwnClock returns the newest snapshot b with the time that the schedule goes by: when it began
// on this agent's monotonic clock. If this agent has ordered one since, that one's time counts,
// because on an idle cluster a wrong clock can make an earlier snapshot look like the newest.
func (bs *Backups) OnOwnClock(o plan.Observation, b cluster.Backup) cluster.Backup {
	d := &bs.dates
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(d.seen, func(x date) bool { return x.key == b.Key }); i >= 0 {
		b.At = d.seen[i].at
	} else {
		b.At = o.Now.Add(-ageOf(o, b))
		d.add(b.Key, b.At)
	}
	if !d.ordered.IsZero() && (b.At.Before(d.ordered) || b.At.After(o.Now)) {
		b.At = d.ordered
	}
	return b
}

// ageOf measures a snapshot's age on the clock that dated it, if that node reports.
func ageOf(o plan.Observation, b cluster.Backup) time.Duration {
	now := o.Now.Round(0)
	for _, r := range o.Reports {
		if theirs := r.At.Add(r.Age); r.Name == b.By && !r.At.IsZero() && theirs.Sub(now).Abs() > sameClock {
			return theirs.Sub(b.At)
		}
	}
	return now.Sub(b.At)
}
