//go:build integration

package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/control"
)

// rivals are a quorate cluster on default settings and a plain one, with the same certificates or none.
// Their data is in memory: on a shared disk, runs differ by a factor of two.
type rivals struct {
	ours   *rig
	theirs *plain
	tls    *tls.Config
}

// withAndWithoutTLS runs a benchmark on two pairs of clusters, one after the other.
func withAndWithoutTLS(b *testing.B, run func(*testing.B, rivals, string)) {
	b.Run("plain", func(b *testing.B) {
		b.Setenv("TMPDIR", "/dev/shm")
		run(b, rivals{ours: shippingTrio(b), theirs: newPlain(b, plainWay{stock: true, sessions: true})}, "without TLS")
	})
	b.Run("TLS", func(b *testing.B) {
		b.Setenv("TMPDIR", "/dev/shm")
		run(b, secureRivals(b), "under mutual TLS")
	})
}

func secureRivals(b *testing.B) rivals {
	ca := newAuthority(b)
	v := rivals{theirs: newPlain(b, plainWay{stock: true, sessions: true, ca: ca, peerTLS: true}), ours: newRig(b), tls: ca.client("client")}
	x, y, z := v.ours.trio()
	ca.issue("ours", 30, x.addr, y.addr, z.addr, "127.0.0.1")
	for _, port := range []string{"--", "--peer-"} {
		v.ours.flags = append(v.ours.flags, port+"cert-file", ca.file("ours"), port+"key-file", ca.file("ours-key"), port+"trusted-ca-file", ca.file("ca"), port+"client-cert-auth")
	}
	startAll(x, y, z)
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: v.tls}}
	v.ours.eventually(time.Minute, "the log is shipped", func() error {
		for _, h := range v.ours.nodes {
			if r, err := control.NewClient("https://"+h.addr+":2378", web).Report(b.Context()); err == nil && r.Log != nil && r.Log.Shipping && r.Log.End.SHA256 != "" {
				return nil
			}
		}
		return errors.New("by nobody")
	})
	return v
}

// dial connects to the first n members of quorate's cluster and of the plain one.
func (v rivals) dial(b *testing.B, n int) (clients [2]*clientv3.Client) {
	for side, urls := range [][]string{v.ours.clientURLs(), v.theirs.endpoints()} {
		for i, u := range urls {
			_, urls[i], _ = strings.Cut(u, "://")
		}
		c, err := clientv3.New(clientv3.Config{Endpoints: urls[:n], TLS: v.tls, Logger: zap.NewNop()})
		must(b, err)
		b.Cleanup(func() { c.Close() })
		clients[side] = c
	}
	return clients
}

// ticks are the CPU times of the agents, their etcds and the plain etcds.
func (v rivals) ticks(b *testing.B) (agents, etcds, plain int) {
	for _, h := range v.ours.nodes {
		agents, etcds = agents+cpuTicks(b, h.agent.Process.Pid), etcds+cpuTicks(b, h.etcdPID())
	}
	for _, proc := range v.theirs.procs {
		plain += cpuTicks(b, proc.Process.Pid)
	}
	return agents, etcds, plain
}

// BenchmarkPuts compares the puts per second of 32 busy clients with 256-byte values. The two
// clusters take turns of two seconds; QUORATE_BENCH_PAIRS sets how many.
func BenchmarkPuts(b *testing.B) {
	withAndWithoutTLS(b, func(b *testing.B, v rivals, how string) {
		clients := v.dial(b, 3)
		for b.Loop() {
			var ours, theirs, ratios []float64
			var ourPuts, theirPuts float64
			agents0, etcds0, plain0 := v.ticks(b)
			for turn := range setting(b, "QUORATE_BENCH_PAIRS", pairs) {
				theirs = append(theirs, putRate(b, clients[1], turn))
				ours = append(ours, putRate(b, clients[0], turn))
				ratios = append(ratios, ours[turn]/theirs[turn])
				ourPuts, theirPuts = ourPuts+ours[turn]*putTurn.Seconds(), theirPuts+theirs[turn]*putTurn.Seconds()
				time.Sleep(time.Second) // the agents' remaining work must not slow plain etcd's turn
			}
			agents, etcds, plain := v.ticks(b)
			const tick = 10_000 // microseconds
			b.Logf("CPU per put: agents %.1f µs, their etcds %.1f µs, plain etcds %.1f µs", float64(agents-agents0)*tick/ourPuts,
				float64(etcds-etcds0)*tick/ourPuts, float64(plain-plain0)*tick/theirPuts)
			b.Logf("quorate %.0f\nplain etcd %.0f\nratios from %.2f to %.2f", ours, theirs, slices.Min(ratios), slices.Max(ratios))
			b.ReportMetric(medianOf(ratios), "ratio")
			row(b, "puts/s of 32 clients "+how+" with log shipping on, against plain etcd", "%.0f", medianOf(ours), medianOf(theirs), medianOf(ratios), "")
		}
	})
}

const putTurn = 2 * time.Second

func putRate(b *testing.B, c *clientv3.Client, turn int) float64 {
	var puts atomic.Int64
	var clients sync.WaitGroup
	began := time.Now()
	for w := range 32 {
		clients.Go(func() {
			random, value := rand.NewChaCha8([32]byte{byte(w), byte(turn)}), make([]byte, 256)
			for i := 0; time.Since(began) < putTurn; i++ {
				random.Read(value[:128])
				if _, err := c.Put(b.Context(), fmt.Sprintf("load/%d/%02d/%06d", turn, w, i), string(value)); err == nil {
					puts.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return float64(puts.Load()) / time.Since(began).Seconds()
}

// BenchmarkWatchBesideReads compares the time from a put to its event, on a connection that also
// carries eight readers of 8 MiB each. The put takes another connection.
func BenchmarkWatchBesideReads(b *testing.B) {
	withAndWithoutTLS(b, func(b *testing.B, v rivals, how string) {
		watchers, writers := v.dial(b, 1), v.dial(b, 3)
		for _, c := range writers {
			fill(b, c, 8)
		}
		for b.Loop() {
			var delays [2][]float64
			for range pairs {
				for side := range delays {
					delays[side] = append(delays[side], watchDelays(b, watchers[side], writers[side])...)
				}
			}
			for _, percent := range []int{50, 99} {
				at := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)*percent/100] }
				ours, theirs := at(delays[0]), at(delays[1])
				row(b, fmt.Sprintf("p%d from a put to its event beside large reads, %s, of %d and %d events", percent, how, len(delays[0]), len(delays[1])), "%.0f ms", ours, theirs, ours/theirs, "")
			}
		}
	})
}

// watchDelays returns the milliseconds of one turn's events.
func watchDelays(b *testing.B, watcher, writer *clientv3.Client) (delays []float64) {
	ctx, cancel := context.WithCancel(b.Context())
	var readers sync.WaitGroup
	defer readers.Wait()
	defer cancel()
	events := watcher.Watch(ctx, "watched", clientv3.WithCreatedNotify())
	<-events
	for range 8 {
		readers.Go(func() {
			for ctx.Err() == nil {
				if _, err := watcher.Get(ctx, "fill/", clientv3.WithPrefix(), clientv3.WithSerializable()); err != nil && ctx.Err() == nil {
					b.Error(err)
					return
				}
			}
		})
	}
	for began := time.Now(); time.Since(began) < putTurn; {
		sent := time.Now()
		_, err := writer.Put(ctx, "watched", "v")
		must(b, err)
		event := <-events
		must(b, event.Err())
		delays = append(delays, float64(time.Since(sent))/1e6)
	}
	return delays
}
