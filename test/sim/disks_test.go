package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// TestSimDisks plays each disk fault against every number of members. Reverts and clones break
// Raft's assumptions, and quorate can guard against them only while agents reach each other, so
// unlike damage they are not mixed with TestSim's partitions.
func TestSimDisks(t *testing.T) {
	for name, fault := range map[string]func(*World, []*machine){"damage": damageAll, "revert": revertDisks, "revert in a store outage": revertDisksInOutage, "clone": cloneDisks} {
		for _, size := range []int{1, 3, 5} {
			for hit := 1; hit <= size; hit++ {
				t.Run(fmt.Sprintf("%s %d of %d", name, hit, size), func(t *testing.T) {
					for seed := range tier.Pick[uint64](3, 100) {
						playDisks(t, seed, size, hit, fault)
					}
				})
			}
		}
	}
}

func playDisks(t *testing.T, seed uint64, size, hit int, fault func(*World, []*machine)) {
	defer func() {
		if p := recover(); p != nil {
			t.Errorf("seed %d: %v", seed, p)
		}
	}()
	w := build(rand.New(rand.NewPCG(seed, 3)), nil, profile{machines: size, size: size, hasStore: true, authoritative: seed%2 == 0, join: cluster.JoinReplace, autoRecover: true, backups: true})
	w.faults, w.lag = faultRates{}, 0
	w.becomesWell()
	w.passFor(40 * time.Second)
	var members []*machine
	for _, i := range w.rng.Perm(size)[:hit] {
		members = append(members, w.live[i])
	}
	fault(w, members)
	w.becomesWell()
	if 2*hit < size && w.truth.epoch != 1 {
		w.fail("a minority's fault ended the epoch")
	}
}

func (w *World) passFor(d time.Duration) { w.passUntil(d, func() bool { return false }) }

func damageAll(w *World, members []*machine) {
	for _, m := range members {
		w.damageDisk(m)
	}
}

func (d disk) copy() *disk {
	data := *d.data
	data.log, d.data = slices.Clone(data.log), &data
	return &d
}

// powerOffAndRevert powers all machines off, and gives these members disks that are a minute old.
func powerOffAndRevert(w *World, members []*machine) {
	saved := map[*machine]*disk{}
	for _, m := range members {
		saved[m] = m.disk.copy()
	}
	w.passFor(time.Minute)
	w.killAll()
	w.revertTo(saved)
}

// revertTo gives machines that are off their saved disks.
func (w *World) revertTo(saved map[*machine]*disk) {
	for m, d := range saved {
		m.disk, d.reverted = d, true
	}
	for _, d := range saved {
		d.data.forgetful = len(saved) == len(w.live)
	}
	w.forgiveLostWrites()
}

// forgiveLostWrites drops the acknowledged writes that no disk holds from those that the epoch owes.
func (w *World) forgiveLostWrites() {
	maps.DeleteFunc(w.truth.must, func(x int, _ bool) bool {
		return !slices.ContainsFunc(w.live, func(m *machine) bool { return m.disk.data.holds(x) })
	})
}

// revertDisksInOutage starts the intact disks first: without the store, nothing
// else shows the revert. The cluster must have a leader before the store returns.
func revertDisksInOutage(w *World, members []*machine) {
	// Only the store could show that an entry in flight at the snapshot was committed later.
	w.passUntil(time.Minute, func() bool {
		return !slices.ContainsFunc(w.live, func(m *machine) bool { return len(m.disk.data.log) != len(w.live[0].disk.data.log) })
	})
	powerOffAndRevert(w, members)
	w.store.down = true
	intact := slices.DeleteFunc(slices.Clone(w.live), func(m *machine) bool { return slices.Contains(members, m) })
	for _, m := range intact {
		w.powerOn(m)
	}
	w.passFor(10 * time.Second)
	for _, m := range intact {
		m.etcd.stopped = true // or it would win the election by its head start
	}
	for _, m := range members {
		w.powerOn(m)
	}
	w.passFor(15 * time.Second)
	for _, m := range intact {
		m.etcd.stopped = false
	}
	w.passFor(time.Minute)
	if !slices.ContainsFunc(w.live, func(m *machine) bool { return m.agent.seen.IsKeeper() }) {
		w.fail("no leader while the store is down")
	}
	w.store.down = false
}

// revertDisks powers the machines on in random order. One intact disk keeps the epoch. Without
// one, the next epoch begins: the same revision never means two things.
func revertDisks(w *World, members []*machine) {
	powerOffAndRevert(w, members)
	for _, i := range w.rng.Perm(len(w.live)) {
		w.powerOn(w.live[i])
		w.passFor(w.between(0, 20*time.Second))
	}
	w.becomesWell()
	w.passFor(10 * time.Second)
	epoch := cluster.Epoch(1)
	if len(members) == len(w.live) {
		epoch = 2
	}
	if h, diverged := w.historyOf(w.byLead()[0].disk.data); diverged || h > 0 || w.truth.epoch != epoch {
		w.fail("epoch %d, history %d, diverged %v", w.truth.epoch, h, diverged)
	}
}

// cloneDisks boots copies beside the originals, and then restarts the originals.
func cloneDisks(w *World, members []*machine) {
	for _, m := range members {
		clone := w.newMachine(w.freshName())
		clone.disk = m.disk.copy()
		clone.disk.data.serial = w.serial()
	}
	w.recordSource()
	w.passFor(30 * time.Second)
	for _, m := range members {
		w.crashMachine(m)
	}
	w.passFor(20 * time.Second)
	for _, m := range members {
		w.powerOn(m)
	}
	if n := w.reasons["keep: member_moved"]; n > 0 {
		w.fail("a member was moved %d times", n)
	}
}
