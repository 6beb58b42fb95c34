//go:build integration

package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
)

// contender is a quorate cluster on default settings, or a plain one. Its data is in memory: on a
// shared disk, runs differ by a factor of two.
type contender struct {
	endpoints     []string
	tls           *tls.Config
	agents, etcds []int // process IDs
	clients       []*clientv3.Client
	stop          func()
	dirs          []string // of a plain cluster's members
}

// startOurs returns once the log is shipped and the first restore test and check of older backups are over.
// A cluster runs those only once a day.
func startOurs(b *testing.B) *contender {
	b.Setenv("TMPDIR", "/dev/shm")
	r := formOurs(b)
	c := &contender{tls: r.secure}
	r.eventually(time.Minute, "the log is shipped, and a backup is restore-tested", func() error {
		var ships, tested bool
		for _, h := range r.nodes {
			report, err := h.report()
			if err != nil {
				return err
			}
			ships = ships || report.Log != nil && report.Log.Shipping && report.Log.End.SHA256 != ""
			tested = tested || report.Proven != ""
		}
		if !ships || !tested || r.counted(agentPort, "quorate_backup_rereads_total") == 0 {
			return errors.New("not yet")
		}
		return nil
	})
	for _, h := range r.nodes {
		c.endpoints, c.agents, c.etcds = append(c.endpoints, h.addr+":2379"), append(c.agents, h.agent.Process.Pid), append(c.etcds, h.etcdPID())
	}
	c.stop = func() {
		r.end()
		r.nodes = nil
		must(b, os.RemoveAll(r.dir))
	}
	return c
}

func startTheirs(b *testing.B) *contender {
	b.Setenv("TMPDIR", "/dev/shm")
	p := formTheirs(b, plainWay{stock: true, sessions: true})
	c := &contender{tls: p.clientTLS()}
	for _, h := range p.hosts {
		c.endpoints, c.etcds = append(c.endpoints, h+":2379"), append(c.etcds, p.procs[h].Process.Pid)
		c.dirs = append(c.dirs, filepath.Join(p.dataDir(h), "etcd"))
	}
	c.stop = func() {
		p.close()
		must(b, os.RemoveAll(p.dir))
	}
	return c
}

// dial connects to the members with these numbers.
func (c *contender) dial(b *testing.B, members ...int) *clientv3.Client {
	config := clientv3.Config{TLS: c.tls, Logger: zap.NewNop()}
	for _, i := range members {
		config.Endpoints = append(config.Endpoints, c.endpoints[i%len(c.endpoints)])
	}
	client, err := clientv3.New(config)
	must(b, err)
	b.Cleanup(func() { client.Close() })
	c.clients = append(c.clients, client)
	return client
}

func (c *contender) close() {
	for _, client := range c.clients {
		client.Close()
	}
	c.stop()
}

// memory returns the megabytes of an average member, agent included. private is the processes' own memory
// and the mapped database, which is on tmpfs. resident adds the executable's pages, once for each process.
func (c *contender) memory(b *testing.B) (private, resident float64) {
	for _, pid := range slices.Concat(c.agents, c.etcds) {
		private, resident = private+statusMB(b, pid, "RssAnon")+statusMB(b, pid, "RssShmem"), resident+residentMB(b, pid)
	}
	return private / float64(len(c.etcds)), resident / float64(len(c.etcds))
}

func cpuMicroseconds(b *testing.B, pids []int) (sum float64) {
	for _, pid := range pids {
		sum += 1e4 * float64(cpuTicks(b, pid))
	}
	return sum
}

// workload prepares a new cluster, and returns the load to measure. That runs until the given time,
// and gives each operation's duration to done.
type workload func(b *testing.B, c *contender) (run func(until time.Time, done func(time.Duration)) error)

// outcome is one run of a workload. CPU times are microseconds for each operation.
type outcome struct{ rate, p99, private, resident, agentCPU, etcdCPU float64 }

// compare runs a workload on new clusters of each kind in turn, and adds its rows to the table. Only one
// cluster exists at a time, so neither pays for the other's idle or deferred work.
// QUORATE_BENCH_PAIRS and QUORATE_BENCH_SECONDS set the number and the length of the runs.
func compare(b *testing.B, name string, start func(*testing.B) *contender, load workload, wantRate, wantRest string) {
	var runs [2][]outcome
	for turn := range 2 * setting(b, "QUORATE_BENCH_PAIRS", pairs) {
		side := (turn + 1) / 2 % 2 // A B B A
		c := []func(*testing.B) *contender{start, startTheirs}[side](b)
		runs[side] = append(runs[side], measureRun(b, c, load))
		c.close()
	}
	b.Logf("quorate %.0f\nplain etcd %.0f", runs[0], runs[1])
	add := func(what, format, want string, of func(outcome) float64) {
		var ours, theirs, ratios []float64
		for i := range runs[0] {
			ours, theirs = append(ours, of(runs[0][i])), append(theirs, of(runs[1][i]))
			ratios = append(ratios, ours[i]/theirs[i])
		}
		row(b, fmt.Sprintf("%s: %s (ratios from %.2f to %.2f)", name, what, slices.Min(ratios), slices.Max(ratios)), format, medianOf(ours), medianOf(theirs), medianOf(ratios), want)
	}
	add("rate", "%.0f/s", wantRate, func(o outcome) float64 { return o.rate })
	add("p99", "%.0f ms", wantRest, func(o outcome) float64 { return o.p99 })
	add("peak memory of a member", "%.0f MB", wantRest, func(o outcome) float64 { return o.private })
	add("the same with the executable", "%.0f MB", "", func(o outcome) float64 { return o.resident })
	add("CPU time of agents and etcds", "%.1f µs", "", func(o outcome) float64 { return o.agentCPU + o.etcdCPU })
}

func measureRun(b *testing.B, c *contender, load workload) (o outcome) {
	run := load(b, c)
	var mu sync.Mutex
	var took []time.Duration
	agents, etcds, began := cpuMicroseconds(b, c.agents), cpuMicroseconds(b, c.etcds), time.Now()
	ended := make(chan error, 1)
	go func() {
		ended <- run(began.Add(time.Duration(setting(b, "QUORATE_BENCH_SECONDS", 10))*time.Second), func(d time.Duration) {
			mu.Lock()
			defer mu.Unlock()
			took = append(took, d)
		})
	}()
	for running := true; running; {
		select {
		case err := <-ended:
			must(b, err)
			running = false
		case <-time.After(250 * time.Millisecond):
		}
		private, resident := c.memory(b)
		o.private, o.resident = max(o.private, private), max(o.resident, resident)
	}
	n := float64(len(took))
	o.rate, o.agentCPU, o.etcdCPU = n/time.Since(began).Seconds(), (cpuMicroseconds(b, c.agents)-agents)/n, (cpuMicroseconds(b, c.etcds)-etcds)/n
	slices.Sort(took)
	o.p99 = took[len(took)*99/100].Seconds() * 1000
	return o
}

// busyClients has n clients repeat an operation until the given time, or until one fails.
func busyClients(ctx context.Context, n int, until time.Time, do func(ctx context.Context, client, i int) error) error {
	clients, ctx := errgroup.WithContext(ctx)
	for client := range n {
		clients.Go(func() (err error) {
			for i := 0; err == nil && time.Now().Before(until); i++ {
				err = do(ctx, client, i)
			}
			return err
		})
	}
	return clients.Wait()
}

func statusMB(b *testing.B, pid int, field string) float64 {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	must(b, err)
	_, rest, _ := strings.Cut(string(raw), "\n"+field+":")
	var kb float64
	_, err = fmt.Sscan(rest, &kb)
	must(b, err)
	return kb / 1024
}
