//go:build integration

package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// shippingTrio is three agents on default settings that ship their log.
func shippingTrio(b *testing.B) *rig {
	r := newOurs(b)
	x, y, z := r.trio()
	startAll(x, y, z)
	r.voters(time.Minute, abc...)
	r.ships(time.Minute, x, y, z)
	r.writeMany(r.client(abc...), "before-", 20)
	return r
}

// BenchmarkFailover compares the longest gap in acknowledged writes when the leader's etcd is
// killed and restarted at once. QUORATE_BENCH_PAIRS sets the number of kills on each side.
func BenchmarkFailover(b *testing.B) {
	r, p := shippingTrio(b), formTheirs(b, plainWay{sessions: true})
	for b.Loop() {
		var ours, theirs []time.Duration
		for range setting(b, "QUORATE_BENCH_PAIRS", pairs) {
			leader := p.leader(b)
			theirs = append(theirs, writeGap(b, p.clientTLS(), p.endpoints(), func() {
				must(b, p.procs[leader].Process.Kill())
				_ = p.procs[leader].Wait()
				p.start(leader)
			}))
			p.awaitHealthy(leader)
			ours = append(ours, writeGap(b, r.secure, r.clientURLs(), r.leader(abc...).killEtcd))
			r.voters(time.Minute, abc...)
		}
		ratio := median(ours).Seconds() / median(theirs).Seconds()
		b.ReportMetric(ratio, "ratio")
		b.Logf("quorate %v\nplain etcd %v", ours, theirs)
		row(b, "ms without an acknowledged write when the leader's etcd is killed, against plain etcd", "%.0f",
			float64(median(ours).Milliseconds()), float64(median(theirs).Milliseconds()), ratio, "<= 0.1")
	}
}

func (p *plain) leader(b *testing.B) string {
	c := dialAll(b, p.clientTLS(), p.endpoints())
	defer c.Close()
	for _, h := range p.hosts {
		s, err := c.Status(b.Context(), p.clientURL(h))
		must(b, err)
		if s.Leader == s.Header.MemberId {
			return h
		}
	}
	b.Fatal("plain etcd has no leader")
	return ""
}

// writeGap is the longest time between acknowledged writes of 8 writers with a request timeout
// of 200 ms, from the kill until 200 writes that began after it were acknowledged.
func writeGap(b *testing.B, secure *tls.Config, endpoints []string, kill func()) (gap time.Duration) {
	c := dialAll(b, secure, endpoints)
	defer c.Close()
	var mu sync.Mutex
	var killed, last time.Time
	var since atomic.Int64
	var writers sync.WaitGroup
	for w := range 8 {
		writers.Go(func() {
			for deadline := time.Now().Add(time.Minute); since.Load() < 200 && time.Now().Before(deadline); {
				began := time.Now()
				ctx, cancel := context.WithTimeout(b.Context(), 200*time.Millisecond)
				_, err := c.Put(ctx, fmt.Sprint("gap/", w), "v")
				cancel()
				if err != nil {
					continue
				}
				mu.Lock()
				if !killed.IsZero() {
					gap = max(gap, time.Since(last))
					if began.After(killed) {
						since.Add(1)
					}
				}
				last = time.Now()
				mu.Unlock()
			}
		})
	}
	time.Sleep(time.Second) // the load's warm-up
	mu.Lock()
	killed = time.Now()
	mu.Unlock()
	kill()
	writers.Wait()
	if since.Load() < 200 {
		b.Fatal("writes did not resume within a minute")
	}
	return round(gap)
}

// BenchmarkRecoveryTerminated times a small cluster from the report that its machines are
// terminated, and the start of new ones, to three healthy voters.
func BenchmarkRecoveryTerminated(b *testing.B) {
	for _, c := range []struct {
		name, what string
		lost       []string
		target     time.Duration
	}{
		{"All", "all machines", abc, totalLossTarget},
		{"OneSurvivor", "two of three machines", abc[1:], foundingWait + 11*time.Second},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				r := shippingTrio(b)
				r.awaitShipped(r.client(abc...))
				voters := slices.Clone(abc[:3-len(c.lost)])
				listed := slices.Clone(voters)
				var old, added []*host
				for i, name := range c.lost {
					h := r.machine("new-"+name, 21+i)
					old, added = append(old, r.nodes[name]), append(added, h)
					voters, listed = append(voters, h.name), append(listed, name+"=terminated", h.name)
				}
				wipeAll(old...)
				r.listStates(listed...)
				startAll(added...)
				took := r.voters(2*time.Minute, voters...)
				r.wantMany(r.client(voters...), "before-", 20)
				b.ReportMetric(took.Seconds(), "s")
				row(b, "s to three voters with "+c.what+" terminated, against the target", "%.1f", took.Seconds(), c.target.Seconds(), took.Seconds()/c.target.Seconds(), "<= 1")
				r.end()
				r.nodes = nil
			}
		})
	}
}
