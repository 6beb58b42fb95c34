//go:build integration

package agents

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

var (
	slowDisk = sickness{fsync: takes(300 * time.Millisecond)}
	smallMTU = sickness{dropsLarge: true}
	lossy    = sickness{loss: 0.25}
)

func cutFrom(m *machine) sickness { return sickness{cutFrom: map[*machine]bool{m: true}} }

// TestSickMembers: leadership goes to a voter that is clearly better, and otherwise stays.
func TestSickMembers(t *testing.T) {
	idle, five := setup{idle: true}, setup{idle: true, size: 5}
	runScenes(t, cured([]scene{
		{name: "slow leader", setup: idle, play: leaves(slowDisk, 30*time.Second, "is slow: an fsync takes 300ms, against 1ms on")},
		{name: "lossy leader", setup: idle, play: leaves(lossy, time.Minute, "of the probes on its links are lost or late, against 0%")},
		{name: "lossy leader of five", setup: five, play: leaves(lossy, time.Minute, "of the probes on its links are lost or late")},
		{name: "leader drops large packets", play: dropsLarge},
		{name: "leader of five drops large packets", setup: setup{size: 5}, play: dropsLarge},
		{name: "leader cut from one follower", play: func(w *world, ms []*machine) {
			w.sicken("cut from "+ms[1].label, cutFrom(ms[1]), ms[0])
			w.await(15*time.Second, "the best-connected voter leads", func() bool { return w.leader() == ms[2] })
			w.writeThrough(ms[1])
			w.names(ms[2], ms[1], "has a bad link: packets between it and "+ms[0].name+" are dropped")
			w.keepsLeader(2 * time.Minute)
		}},
		{name: "two followers cut from each other", setup: idle, play: func(w *world, ms []*machine) {
			w.sicken("cut from "+ms[2].label, cutFrom(ms[2]), ms[1])
			w.names(ms[0], ms[1], "has a bad link")
			w.keepsLeader(time.Minute)
		}},
		{name: "sick follower", setup: idle, play: func(w *world, ms []*machine) {
			spare := w.add(w.production)
			w.boot(spare)
			for i, s := range []sickness{slowDisk, lossy, smallMTU} {
				w.sicken("sick", s, ms[2])
				w.keepsLeader(2 * deadAfter)
				w.names(ms[0], ms[2], []string{"an fsync takes", "lost or late", "large"}[i])
			}
			w.expect(locked(w, func() bool { return ms[0].etcd.db.members[ms[2].etcd.id] != nil }), "it to stay a member")
		}},
		{name: "no roll beside a follower that drops large packets", setup: idle, play: func(w *world, ms []*machine) {
			w.pass(15 * time.Second) // until the probes are few, and the reports small
			w.sicken("drops large packets", smallMTU, ms[2])
			w.pass(10 * time.Second)
			w.isRefused("does not respond", func() error { return w.roll(ms[0]) })
		}},
		{name: "all disks are slow", setup: idle, play: func(w *world, ms []*machine) {
			w.sicken("slow disk", slowDisk, ms...)
			w.keepsLeader(time.Minute)
			w.sicken("slower disk", sickness{fsync: takes(1500 * time.Millisecond)}, ms...)
			w.keepsLeader(time.Minute)
			w.decides("leader_slow_no_successor", ms[0])
		}},
		{name: "leader under full load", setup: idle, play: func(w *world, ms []*machine) {
			w.sicken("responds late", sickness{busy: 0.3}, ms[0])
			w.keepsLeader(2 * time.Minute)
		}},
		{name: "follower reboots", setup: idle, play: func(w *world, ms []*machine) {
			for range 3 {
				w.powerOff(ms[2])
				w.keepsLeader(10 * time.Second)
				w.boot(ms[2])
				w.keepsLeader(10 * time.Second)
			}
		}},
		{name: "pause holds a transfer", setup: idle, play: func(w *world, ms []*machine) {
			w.insists(func() error { return w.pause(ms[0]) })
			w.sicken("slow disk", slowDisk, ms[0])
			w.keepsLeader(time.Minute)
			w.insists(func() error { return w.resume(ms[0]) })
			w.await(10*time.Second, "leadership moves", func() bool { return w.leader() != ms[0] })
		}},
		{name: "writes are stuck during a pause", play: func(w *world, ms []*machine) {
			w.insists(func() error { return w.pause(ms[0]) })
			w.pass(3 * time.Second)
			w.sicken("drops large packets", smallMTU, ms[0])
			w.keepsLeader(30 * time.Second)
			for _, m := range ms {
				ready, _ := m.agent().Ready()
				s, _ := m.status()
				w.expect(!ready && s.Code == "writes_stuck" && s.Tolerance == 0, "%s to be unready and stuck: ready %t, %s, can lose %d", m.label, ready, s.Code, s.Tolerance)
			}
			w.insists(func() error { return w.resume(ms[1]) })
			w.writeThrough(ms[1])
		}},
		{name: "roll with a slow disk", setup: idle, play: func(w *world, ms []*machine) {
			w.sicken("slow disk", slowDisk, ms[0])
			w.insists(func() error { return w.roll(ms[1]) })
			w.await(2*patience, "the roll is done", func() bool { return ms[1].agent().NewestRoll().State == cluster.RollDone })
			w.await(patience, "a fast disk leads", func() bool { return w.leader() != ms[0] })
		}},
	}))
}

// TestEqualNoise: disks and links are noisy, and equally so. An hour passes without an election.
func TestEqualNoise(t *testing.T) {
	noise := func() time.Duration {
		if rand.IntN(50) == 0 {
			return time.Second + rand.N(time.Second)
		}
		return time.Duration(rand.ExpFloat64() * float64(80*time.Millisecond))
	}
	runScenes(t, cured([]scene{{name: "an hour", setup: setup{idle: true}, play: func(w *world, ms []*machine) {
		for _, loss := range []float64{0.005, 0.05, 0.2} {
			w.sicken("noise", sickness{fsync: noise, loss: loss, busy: 0.01}, ms...)
			w.keepsLeader(20 * time.Minute)
		}
	}}}))
}

// cured ends every sickness after each scene. None may begin an epoch.
func cured(scenes []scene) []scene {
	for i, s := range scenes {
		scenes[i].epochs, scenes[i].play = 1, func(w *world, ms []*machine) {
			s.play(w, ms)
			w.sicken("cured", sickness{}, ms...)
		}
	}
	return scenes
}

// leaves is a story in which the leader falls sick, loses leadership once, and is named.
func leaves(s sickness, within time.Duration, cause string) func(*world, []*machine) {
	return func(w *world, ms []*machine) {
		w.sicken("sick", s, ms[0])
		w.await(within, "leadership moves", func() bool { return w.leader() != ms[0] })
		w.keepsLeader(90 * time.Second)
		w.names(w.leader(), ms[0], cause)
		w.sicken("cured", sickness{}, ms[0])
		w.shows(w.leader(), "health", func(s control.Status) bool { return s.State == control.Healthy })
	}
}

func dropsLarge(w *world, ms []*machine) {
	w.sicken("drops large packets", smallMTU, ms[0])
	w.await(15*time.Second, "writes work again", func() bool { return w.leader() != ms[0] && w.write(ms[1]) != nil })
	w.keepsLeader(time.Minute)
	w.names(w.leader(), ms[0], "large")
	s, _ := w.leader().status()
	ready, _ := ms[0].agent().Ready()
	w.expect(!ready && s.Tolerance == len(ms)/2-1, "the old leader not to count: ready %t, can lose %d", ready, s.Tolerance)
}

// keepsLeader requires that the time passes without an election.
func (w *world) keepsLeader(d time.Duration) {
	w.await(5*time.Second, "a leader", func() bool { return w.leader() != nil })
	_, before := w.leaderAndTerm()
	w.pass(d)
	_, after := w.leaderAndTerm()
	w.expect(after == before, "no election, but the term went from %d to %d", before, after)
}

// names waits until the status on one machine gives that cause for another.
func (w *world) names(on, sick *machine, cause string) {
	w.shows(on, sick.name+" "+cause, func(s control.Status) bool {
		return slices.ContainsFunc(s.Nodes, func(n control.Node) bool {
			return n.Name == sick.name && n.Ails != "" && strings.Contains(n.DescribeAilment(), cause)
		})
	})
}
