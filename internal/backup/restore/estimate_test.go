package restore

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
)

// The real times were measured on the machine of estimate.go's constants.
func TestEstimate(t *testing.T) {
	database := replay.Plan{Base: cluster.Backup{Size: 344e6}}
	halfHour := replay.Plan{Base: cluster.Backup{Size: 27 << 20}, Last: cluster.LogEnd{Index: 36_000}, Segments: 3600, Bytes: 24e6}
	puts := replay.Plan{Last: cluster.LogEnd{Index: 100_000}, Segments: 100, Bytes: 55e6}
	for name, c := range map[string]struct {
		plan replay.Plan
		timings
		real time.Duration
	}{
		"a snapshot alone":          {database, timings{work: referenceWork, cores: 2}, 3300 * time.Millisecond},
		"on a machine 3 x as fast":  {database, timings{work: referenceWork / 3, cores: 2}, 1100 * time.Millisecond},
		"small, encrypted segments": {halfHour, timings{reading: 3500 * time.Millisecond, work: referenceWork, cores: 2}, 6 * time.Second},
		"with SHA instructions":     {halfHour, timings{reading: 800 * time.Millisecond, work: referenceWork / 3, cores: 2}, 2400 * time.Millisecond},
		"from a slow store":         {halfHour, timings{reading: time.Minute, work: referenceWork, cores: 2}, time.Minute},
		"large segments":            {puts, timings{reading: 400 * time.Millisecond, work: referenceWork, cores: 2}, 4500 * time.Millisecond},
	} {
		if got := c.estimate(c.plan); got < c.real*2/3 || got > c.real*3/2 {
			t.Errorf("%s: %s, but it takes %s", name, got, c.real)
		}
	}
}
