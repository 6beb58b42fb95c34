package maintenance

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// A link's delay covers delayWindow rounds. It counts in delaySteps, so a prompt link reports none.
const (
	delayWindow = 16
	delayStep   = 5 * time.Millisecond
)

// delayLog is how late the first probes of a link's recent rounds were.
type delayLog struct {
	delays  []time.Duration // oldest first
	summary cluster.Timing
}

// add lets a few rounds show a member neither slow nor fast. A starved process responds at once now
// and then, so Low falls only with the median.
func (d *delayLog) add(delay time.Duration) {
	d.delays = append(d.delays[max(len(d.delays)+1-delayWindow, 0):], delay.Truncate(delayStep))
	next := cluster.Summarize(d.delays, 4)
	if len(d.delays) < delayWindow {
		next.Low, next.High = 0, slices.Max(d.delays)
	}
	next.Low = max(next.Low, min(d.summary.Low, next.Median))
	d.summary = next
}
