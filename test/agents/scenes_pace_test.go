//go:build integration

package agents

import (
	"testing"
	"time"
)

// TestPace plays rule 8 on chosen faults. The machines come with the leader first.
func TestPace(t *testing.T) {
	paced := func(name string, size int, begin func(w *world, ms []*machine)) scene {
		return scene{name: name, setup: setup{size: size}, epochs: 1, play: func(w *world, ms []*machine) {
			w.checkPace(ms, func() { begin(w, ms) })
		}}
	}
	const stalling = 1100 * time.Millisecond
	starved := sickness{starved: true}
	runScenes(t, []scene{
		paced("two of three disks are slow", 3, func(w *world, ms []*machine) { w.slowDisks(stalling, ms[:2]...) }),
		paced("all disks are slow", 3, func(w *world, ms []*machine) { w.slowDisks(stalling, ms...) }),
		paced("two of five disks are slow", 5, func(w *world, ms []*machine) { w.slowDisks(throttledFsync, ms[:2]...) }),
		paced("the leader is short of CPU", 3, func(w *world, ms []*machine) {
			w.sicken("short of CPU", starved, ms[0])
			w.await(45*time.Second, "leadership moves", func() bool { return w.leader() != ms[0] })
		}),
		paced("and a follower's disk is slow", 3, func(w *world, ms []*machine) {
			w.sicken("short of CPU", starved, ms[0])
			w.slowDisks(300*time.Millisecond, ms[1])
		}),
		paced("an operator moves leadership back", 3, func(w *world, ms []*machine) {
			w.slowDisks(300*time.Millisecond, ms[0])
			w.await(45*time.Second, "leadership moves", func() bool { return w.leader() != ms[0] })
			w.pass(10 * time.Second)
			w.makeLeader(ms[0])
		}),
		paced("whoever leads is slow", 3, func(w *world, ms []*machine) {
			w.sicken("slow while it leads", sickness{overloaded: true}, ms...)
		}),
	})
}

// TestSlowSpare: a voter that holds up a rolling restart is replaced only by a faster machine.
func TestSlowSpare(t *testing.T) {
	stays := func(name string, with sickness) scene {
		return lasting(name, setup{}, func(t *trial, d dice, voters []*machine) {
			spare := t.addSpare(slowMachine, d)
			t.afflict(voters[1], slowMachine, d)
			t.sicken("slow", with, voters[1], spare)
			t.pass(30 * time.Second)
			t.startRoll()
			replaced := t.until(leastBlocking+2*time.Minute, func() bool { return t.votes(spare) })
			t.expect(!replaced, "that a spare as slow as the voter gets no vote")
			good := t.add(t.group)
			t.boot(good)
			t.await(2*patience, "the good machine votes", func() bool { return t.votes(good) })
			t.sicken("cured", sickness{}, voters[1], spare)
		})
	}
	runScenes(t, []scene{
		stays("disks below the election timeout", sickness{fsync: takes(600 * time.Millisecond)}),
		stays("short of CPU", sickness{starved: true}),
	})
}
