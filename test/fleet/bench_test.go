//go:build integration

package fleet

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// refreshes is how often all machines are replaced.
const refreshes = 3

// BenchmarkInstanceRefresh replaces every machine of a running cluster of
// three by an instance refresh that launches before it terminates, and
// measures the longest time in which a client that writes all the while saw no
// write acknowledged.
func BenchmarkInstanceRefresh(b *testing.B) {
	for b.Loop() {
		f := oneRegion(b)
		f.write()
		var worst gap
		var took []time.Duration
		for range refreshes {
			began := time.Now()
			if g := f.refresh(); g.long > worst.long {
				worst = g
			}
			took = append(took, time.Since(began).Round(100*time.Millisecond))
		}
		f.written()
		b.ReportMetric(float64(worst.long.Milliseconds()), "ms-longest-gap")
		b.Logf("%d refreshes of 3 machines in %v: longest time without an acknowledged write %s (last error in it: %v)",
			refreshes, took, worst.long.Round(time.Millisecond), worst.why)
	}
}

// BenchmarkAllTerminated terminates every instance of a stack with default settings. It times a
// small cluster from the moment that three replacements run to three healthy voters, so it excludes
// EC2's boot time.
func BenchmarkAllTerminated(b *testing.B) {
	for b.Loop() {
		f := newFleet(b, networks[0])
		c := f.region(home)
		f.deploy(home, c.deploy(params(3, f.cidr), "", c.zone(zone), nil))
		f.voters(3*time.Minute, 3)
		f.inService()
		f.write().flows(b)
		f.writer.end()
		f.quorate("backup", "create")
		old := f.running()
		c.kill(f.ids()...)
		eventually(b, time.Minute, "three replacements run", func() error {
			if now := f.running(); len(now) != 3 || slices.ContainsFunc(now, func(m *machine) bool { return slices.Contains(old, m) }) {
				return fmt.Errorf("running: %v", f.ids())
			}
			return nil
		})
		took := f.voters(3*time.Minute, 3)
		f.epochsAre(1, 2)
		f.written()
		b.ReportMetric(took.Seconds(), "s")
		b.Logf("all instances terminated: three voters %s after their replacements started", took.Round(100*time.Millisecond))
	}
}
