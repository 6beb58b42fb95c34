//go:build integration

package e2e

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"
)

// bySize runs a benchmark on three voters, for each database size. The settings are the defaults,
// except for a quota that holds 2 GB.
func bySize(b *testing.B, targets map[string]time.Duration, run func(b *testing.B, r *rig, size string, target time.Duration)) {
	for _, size := range []struct {
		name string
		mib  int // of values, which take 70% of the database
	}{{"small", 0}, {"200MB", 140}, {"2GB", 1400}} {
		b.Run(size.name, func(b *testing.B) {
			for b.Loop() {
				r := newOurs(b, "--etcd-flags=--quota-backend-bytes=8589934592")
				startAll(r.trio())
				r.voters(time.Minute, abc...)
				fill(b, r.client(abc...), size.mib)
				must(b, r.patiently(b.Context(), "backup", "create", r.leader(abc...).agentFlag())) // the fill may outrun log shipping
				r.ships(5*time.Minute, r.nodes["a"], r.nodes["b"], r.nodes["c"])
				r.writeMany(r.client(abc...), "before-", 20)
				r.awaitShipped(r.client(abc...))
				time.Sleep(6 * time.Second) // etcd changes no membership within 5 s of a new connection
				syscall.Sync()
				run(b, r, size.name, targets[size.name])
				r.end()
				r.nodes = nil
			}
		})
	}
}

// BenchmarkSurvivor terminates two of three machines. It times the first write and three healthy
// voters, from the start of the new machines.
func BenchmarkSurvivor(b *testing.B) {
	targets := map[string]time.Duration{"small": foundingWait + 6*time.Second, "200MB": foundingWait + 8*time.Second, "2GB": foundingWait + 26*time.Second}
	bySize(b, targets, func(b *testing.B, r *rig, size string, target time.Duration) {
		wipeAll(r.nodes["b"], r.nodes["c"])
		d, e := r.machine("d", 21), r.machine("e", 22)
		r.listStates("a", "b=terminated", "c=terminated", "d", "e")
		began := time.Now()
		startAll(d, e)
		r.eventually(5*time.Minute, "a write", func() error { return r.putOnce("a") })
		first := time.Since(began)
		r.voters(5*time.Minute, "a", "d", "e")
		took := time.Since(began)
		r.wantMany(r.client("d", "e"), "before-", 20)
		b.ReportMetric(first.Seconds(), "s-to-write")
		b.ReportMetric(took.Seconds(), "s-to-voters")
		row(b, fmt.Sprintf("s from one survivor to three voters, %s, first write after %.1f s", size, first.Seconds()),
			"%.1f", took.Seconds(), target.Seconds(), took.Seconds()/target.Seconds(), "<= 1")
	})
}

// putOnce writes through a new connection, so that no reconnection back-off is measured.
func (r *rig) putOnce(name string) error {
	if !serves(r.web, r.nodes[name].url(2379)) {
		return fmt.Errorf("%s is not healthy", name)
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
	defer cancel()
	_, err := r.client(name).Put(ctx, "first", "write")
	return err
}

// BenchmarkReplacingBySize terminates a follower's machine, and times three healthy voters from
// the start of its replacement.
func BenchmarkReplacingBySize(b *testing.B) {
	bySize(b, nil, func(b *testing.B, r *rig, size string, _ time.Duration) {
		leader := r.leader(abc...)
		followers := r.others(leader, abc...)
		r.nodes[followers[0]].wipe()
		d := r.machine("d", 21)
		r.listStates(leader.name, followers[0]+"=terminated", followers[1], "d")
		d.start()
		took := r.voters(5*time.Minute, leader.name, followers[1], "d")
		b.ReportMetric(took.Seconds(), "s-to-voters")
		row(b, "s to replace a member, "+size, "%.1f", took.Seconds(), 0, took.Seconds()/6, "<= 6 s up to 200 MB")
	})
}
