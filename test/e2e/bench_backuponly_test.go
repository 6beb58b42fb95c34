//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// BenchmarkBackupOnly compares plain etcd with and without an agent beside each of its three members.
func BenchmarkBackupOnly(b *testing.B) {
	var resident, private float64
	start := func(b *testing.B) *contender {
		c := startWithAgents(b)
		stop := c.stop
		c.stop = func() {
			for _, pid := range c.agents {
				resident, private = max(resident, residentMB(b, pid)), max(private, statusMB(b, pid, "RssAnon"))
			}
			stop()
		}
		return c
	}
	compare(b, "puts beside --backup-only", start, putLoad, ">= 0.95", "")
	b.Logf("the largest agent at the end of a run: %.0f MB resident, %.0f MB without its executable; want less than 50", resident, private)
}

// BenchmarkBackupOnlyCPU compares the CPU time of those agents with etcd's, at about 100 puts a second.
func BenchmarkBackupOnlyCPU(b *testing.B) {
	c := startWithAgents(b)
	defer c.close()
	var agents, etcds, ratios []float64
	for range setting(b, "QUORATE_BENCH_PAIRS", pairs) {
		o := measureRun(b, c, lightLoad)
		agents, etcds, ratios = append(agents, o.agentCPU*o.rate/1e3), append(etcds, o.etcdCPU*o.rate/1e3), append(ratios, o.agentCPU/o.etcdCPU)
	}
	name := fmt.Sprintf("CPU time of three agents with --backup-only, against etcd's (ratios from %.2f to %.2f)", slices.Min(ratios), slices.Max(ratios))
	row(b, name, "%.0f ms/s", medianOf(agents), medianOf(etcds), medianOf(ratios), "<= 0.125")
}

// lightLoad has one client put a new key every 10 ms.
func lightLoad(b *testing.B, c *contender) func(time.Time, func(time.Duration)) error {
	client, value, pace := c.dial(b, 0, 1, 2), strings.Repeat("v", 256), time.Tick(10*time.Millisecond)
	return func(until time.Time, done func(time.Duration)) error {
		return busyClients(b.Context(), 1, until, func(ctx context.Context, _, _ int) error {
			began := <-pace
			_, err := client.Put(ctx, fmt.Sprint("light/", began.UnixNano()), value)
			done(time.Since(began))
			return err
		})
	}
}

// startWithAgents starts plain etcd with an agent beside each member, and waits for the first restore test.
func startWithAgents(b *testing.B) *contender {
	c, r := startTheirs(b), newRig(b)
	keys := r.makeKeys()
	for i, dir := range c.dirs {
		h := r.machine(fmt.Sprint("m", i), 11+i)
		h.run([]string{"--backup-only", "--keys", keys, "--store", r.store, "--data-dir", h.dataDir(), "--etcd-data-dir", dir})
		c.agents = append(c.agents, h.agent.Process.Pid)
	}
	r.eventually(time.Minute, "the first restore test", func() error {
		if tested, _ := filepath.Glob(filepath.Join(r.dir, "*", "proven")); len(tested) < len(c.dirs) {
			return errors.New("not every agent knows of it")
		}
		return nil
	})
	stopEtcd := c.stop
	c.stop = func() {
		r.end()
		r.nodes = nil
		stopEtcd()
		must(b, os.RemoveAll(r.dir))
	}
	return c
}
