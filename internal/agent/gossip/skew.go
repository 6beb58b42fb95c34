package gossip

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
)

// maxSkew is the difference between two clocks from which status names it. etcd warns at the same.
const maxSkew = time.Second

// skewOf returns how far the sender's clock is at least ahead of ours, or behind if negative.
// It sent r between asked and answered, so a slow network does not look like skew.
func skewOf(r cluster.Report, asked, answered time.Time) time.Duration {
	if r.At.IsZero() {
		return 0
	}
	ahead := r.At.Add(r.Age).Sub(answered.Round(0))
	if ahead >= 0 {
		return ahead
	}
	return min(ahead+answered.Sub(asked), 0)
}

// steady returns the skew to report. It keeps the previous one while the measured one is close
// to it, so that the notice is not logged again each second.
func steady(previous, measured time.Duration) time.Duration {
	switch {
	case previous != 0 && (measured-previous).Abs() < max(maxSkew*3/4, previous.Abs()/10):
		return previous
	case measured.Abs() < maxSkew:
		return 0
	}
	return measured.Round(time.Second)
}

// clockLasts is how long another agent's clock counts after its last report.
const clockLasts = time.Minute

// Now returns the time by this node's clock, unless most agents' clocks are ahead of it or behind it.
// It then returns the time by the nearest of those. It follows them with the monotonic clock, so a
// step of this node's clock is outvoted at once.
func (gs *Gossip) Now() time.Time {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	now, skews := time.Now(), []time.Duration{0}
	for _, c := range gs.heard {
		if age := now.Sub(c.clockAt); age < clockLasts {
			skews = append(skews, c.clock.Add(age).Sub(now.Round(0)))
		}
	}
	slices.Sort(skews)
	low, high := skews[(len(skews)-1)/2], skews[len(skews)/2]
	if skew := max(low, min(0, high)); skew.Abs() >= maxSkew {
		return now.Add(skew)
	}
	return now
}

// skewed names the clocks that differ from this node's. Only the leader's agent does, so that
// status says it once. Called with mu held.
func (gs *Gossip) skewed(now time.Time) error {
	if !gs.Latest().Report.Keeper {
		return nil
	}
	var clocks []string
	for _, c := range gs.heard {
		if c.skew == 0 || now.Sub(c.at) > node.ReportFresh {
			continue
		}
		direction := "ahead of"
		if c.skew < 0 {
			direction = "behind"
		}
		clocks = append(clocks, fmt.Sprintf("the clock of %s is %s %s this node's", c.report.Name, c.skew.Abs(), direction))
	}
	if len(clocks) == 0 {
		return nil
	}
	slices.Sort(clocks)
	return fmt.Errorf("%s; backups may get wrong times, so check the time synchronization", strings.Join(clocks, ", and "))
}
