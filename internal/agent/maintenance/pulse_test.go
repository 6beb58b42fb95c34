package maintenance

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestPulse(t *testing.T) {
	const fast, slow = time.Millisecond, 1200 * time.Millisecond
	all := func(d time.Duration) cluster.Timing { return cluster.Timing{Low: d, Median: d, High: d} }
	// Each letter is an fsync: . is fast, s is slow, and h has not ended after fsyncHung.
	for story, want := range map[string]cluster.Timing{
		"..":               {},
		"...":              all(fast),
		"........s..":      all(fast),
		"......ss..":       {Low: fast, Median: fast, High: slow},
		"..........sssss":  all(slow),
		"sssss...........": all(fast),
		"....h":            all(fsyncHung),
	} {
		synctest.Test(t, func(t *testing.T) {
			var p pulse
			for _, letter := range story {
				took := map[rune]time.Duration{'.': fast, 's': slow, 'h': fsyncHung}[letter]
				time.Sleep(pulseEvery)
				p.begin()
				if time.Sleep(took); letter != 'h' {
					p.end(took, true)
				}
			}
			if got, _ := p.now(); got != want {
				t.Errorf("%s: got %+v, want %+v", story, got, want)
			}
		})
	}
}
