//go:build integration

package e2e

import (
	"testing"
	"time"
)

// foundingWait is the default of --founding-wait. No peers file shortens it, so it is part of every
// target for a recovery.
const foundingWait = 30 * time.Second

// totalLossTarget is the time from the start of empty machines to three healthy voters.
const totalLossTarget = foundingWait + 4*time.Second

// BenchmarkTotalLoss times the recovery of a small cluster that has lost every disk.
// BenchmarkRecoveryTerminated has the case of terminated machines with a stored log.
func BenchmarkTotalLoss(b *testing.B) {
	b.Run("TerminatedWithoutALog", func(b *testing.B) {
		for b.Loop() {
			r := newOurs(b, "--no-backup-delta")
			x, y, z := r.trio()
			r.fillAndLose(x, y, z)
			added := []*host{r.machine("d", 21), r.machine("e", 22), r.machine("f", 23)}
			r.listStates("a=terminated", "b=terminated", "c=terminated", "d", "e", "f")
			r.timeRecovery(b, "all machines terminated and no stored log", added...)
		}
	})
	b.Run("WipedWithAStaticList", func(b *testing.B) {
		for b.Loop() {
			r := newOurs(b)
			x, y, z := r.trio()
			r.listStatically(x, y, z)
			r.fillAndLose(x, y, z)
			r.timeRecovery(b, "all disks wiped and a static list", x, y, z)
		}
	})
}

// fillAndLose starts a, b and c, backs up some keys, and wipes every disk.
func (r *rig) fillAndLose(hosts ...*host) {
	startAll(hosts...)
	r.voters(time.Minute, abc...)
	r.writeMany(r.client(abc...), "before-", 20)
	r.backup(hosts[0])
	wipeAll(hosts...)
}

// timeRecovery starts the hosts, reports how long they take to vote, and ends the rig.
func (r *rig) timeRecovery(b *testing.B, what string, hosts ...*host) {
	var names []string
	for _, h := range hosts {
		names = append(names, h.name)
	}
	startAll(hosts...)
	took := r.voters(2*time.Minute, names...)
	r.wantMany(r.client(names...), "before-", 20)
	b.ReportMetric(took.Seconds(), "s")
	row(b, "s to three voters with "+what+", against the target", "%.1f", took.Seconds(), totalLossTarget.Seconds(), took.Seconds()/totalLossTarget.Seconds(), "<= 1")
	r.end()
	r.nodes = nil
}
