//go:build integration

package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// idleFor is how long a cluster settles, and then how long it is measured.
const idleFor = time.Minute

// BenchmarkIdle compares three idle members, each in its own network namespace, with plain etcd on the same hosts.
func BenchmarkIdle(b *testing.B) {
	for b.Loop() {
		w := wire(newOurs(b), 3)
		var pids []int
		for name, h := range w.nodes {
			w.clients[name].Close()
			pids = append(pids, h.agent.Process.Pid, h.etcdPID())
		}
		w.web.CloseIdleConnections()
		ours := w.measureIdle(b, pids)
		w.end()
		theirs := w.measureIdle(b, w.formTheirsOn(slices.Collect(maps.Values(w.nodes))...))
		row(b, "idle: bytes between the machines", "%.0f kB/s", ours.kB, theirs.kB, ours.kB/theirs.kB, "<= 3")
		row(b, "idle: CPU time of agents and etcds", "%.0f ms/s", ours.ms, theirs.ms, ours.ms/theirs.ms, "<= 2")
		row(b, "idle: anonymous memory", "%.0f MB", ours.mb, theirs.mb, ours.mb/theirs.mb, "<= 4")
	}
}

// idleCost is of the whole cluster. Traffic and CPU time are for one second.
type idleCost struct{ kB, ms, mb float64 }

func (w wired) measureIdle(b *testing.B, pids []int) idleCost {
	total := func() (c idleCost) {
		c.kB = sumOfFiles(b, "/sys/class/net/"+w.bridge+"v?/statistics/rx_bytes") / 1e3
		for _, pid := range pids {
			c.ms += sumOfFiles(b, fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) / 1e6
			c.mb += statusMB(b, pid, "RssAnon")
		}
		return c
	}
	time.Sleep(idleFor)
	before := total()
	time.Sleep(idleFor)
	after := total()
	return idleCost{(after.kB - before.kB) / idleFor.Seconds(), (after.ms - before.ms) / idleFor.Seconds(), after.mb}
}

// sumOfFiles adds up the first number in each file that matches.
func sumOfFiles(b *testing.B, pattern string) (sum float64) {
	files, err := filepath.Glob(pattern)
	if len(files) == 0 {
		b.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(b, err)
		sum += parsed[float64](b, strings.Fields(string(text))[0])
	}
	return sum
}
