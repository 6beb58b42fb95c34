//go:build integration

package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// BenchmarkProxy is for clients that take one address. It compares the proxy's address with a member's,
// during a rolling restart and under 32 busy clients.
func BenchmarkProxy(b *testing.B) {
	b.Setenv("TMPDIR", "/dev/shm")
	r := formOurs(b)
	member := r.nodes["a"].addr + ":2379"
	at := r.startProxy("--endpoints", member, "--tls-dir", r.operatorDir())
	b.Run("Roll", func(b *testing.B) {
		var gap, slow [2]float64 // ms, by the proxy and by the member
		for side, to := range []string{at, member} {
			f := startTraffic(b, 200, 200, []*tls.Config{nil, r.secure}[side], to)
			r.rollByHand()
			f.end()
			f.report(200)
			if side == 0 && f.failures() > 0 {
				b.Errorf("%d requests failed: %v", f.failures(), f.failed)
			}
			gap[side], slow[side] = float64(f.longestGap().Milliseconds()), float64(percentile(f.puts, 0.99).Milliseconds())
		}
		row(b, "a roll at 200 puts/s, for clients of one address: longest gap by quorate proxy, by a member's own", "%.0f ms", gap[0], gap[1], gap[0]/gap[1], "")
		row(b, "the same, p99 of a put", "%.0f ms", slow[0], slow[1], slow[0]/slow[1], "< 100 ms")
	})
	b.Run("Puts", func(b *testing.B) {
		clients := [2]*clientv3.Client{r.dial(at), r.client(r.leader(abc...).name)}
		for _, c := range clients {
			r.put(c, "connected", "")
		}
		var rate, p99 [2][]float64
		var ratios []float64
		for pair := range setting(b, "QUORATE_BENCH_PAIRS", pairs) {
			for _, side := range []int{pair % 2, 1 - pair%2} { // A B B A
				ctx, cancel := context.WithTimeout(b.Context(), 2*time.Second)
				took := writer(ctx, clients[side])
				cancel()
				slices.Sort(took)
				rate[side] = append(rate[side], float64(len(took))/2)
				p99[side] = append(p99[side], float64(took[len(took)*99/100])/1e6)
			}
			ratios = append(ratios, rate[0][pair]/rate[1][pair])
		}
		name := fmt.Sprintf("puts of 32 busy workers by quorate proxy, against the leader itself (ratios from %.2f to %.2f)", slices.Min(ratios), slices.Max(ratios))
		row(b, name, "%.0f/s", medianOf(rate[0]), medianOf(rate[1]), medianOf(ratios), ">= 0.9")
		row(b, "the same, p99", "%.1f ms", medianOf(p99[0]), medianOf(p99[1]), medianOf(p99[0])/medianOf(p99[1]), "")
	})
}
