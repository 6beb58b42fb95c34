//go:build integration

package e2e

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

// BenchmarkTop compares put throughput with and without the counting for `quorate top`. Both sides
// are the built-in etcd behind its gate. Each pair has new clusters, and takes short turns so that
// a drifting machine slows both alike. QUORATE_BENCH_PAIRS sets the number of pairs.
func BenchmarkTop(b *testing.B) {
	for b.Loop() {
		var with, without, rates, costs []float64
		for range setting(b, "QUORATE_BENCH_PAIRS", pairs) {
			sides := [2]*plain{newPlain(b, plainWay{holds: true}), newPlain(b, plainWay{holds: true, unmetered: true})}
			var puts, ticks [2]float64
			for _, p := range sides {
				p.putFor(b, time.Second) // the warm-up
			}
			for turn := range 16 {
				side := (turn + 1) / 2 % 2 // A B B A
				before := sides[side].cpuTicks(b)
				puts[side] += sides[side].putFor(b, time.Second)
				ticks[side] += sides[side].cpuTicks(b) - before
			}
			with, without = append(with, puts[0]/8), append(without, puts[1]/8)
			rates, costs = append(rates, puts[0]/puts[1]), append(costs, ticks[0]/puts[0]/(ticks[1]/puts[1]))
			b.Logf("etcd's CPU time for a put: %.1f µs with counting, %.1f µs without", 1e4*ticks[0]/puts[0], 1e4*ticks[1]/puts[1])
			sides[0].close()
			sides[1].close()
		}
		b.Logf("ratios of throughput %.3f, of CPU time %.3f", rates, costs)
		b.ReportMetric(medianOf(rates), "ratio")
		row(b, "puts/s with the counting for top, against the same etcd without it", "%.0f", medianOf(with), medianOf(without), medianOf(rates), ">= 0.98")
	}
}

func (p *plain) cpuTicks(b *testing.B) (sum float64) {
	for _, cmd := range p.procs {
		sum += float64(cpuTicks(b, cmd.Process.Pid))
	}
	return sum
}

// putFor returns the puts a second of 64 writers, with values of 256 bytes.
func (p *plain) putFor(b *testing.B, length time.Duration) float64 {
	c, value := dialAll(b, p.clientTLS(), p.endpoints()), strings.Repeat("v", 256)
	defer c.Close()
	var puts atomic.Int64
	var writers errgroup.Group
	began := time.Now()
	for range 64 {
		writers.Go(func() (err error) {
			for err == nil && time.Since(began) < length {
				_, err = c.Put(b.Context(), fmt.Sprint("/registry/pods/default/", puts.Add(1)), value)
			}
			return err
		})
	}
	must(b, writers.Wait())
	return float64(puts.Load()) / time.Since(began).Seconds()
}
