package agents

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

const throttledFsync = 900 * time.Millisecond

// A cluster that commits is ready, shows that it is slow, and refuses a recovery.
func TestSlowQuorumIsAlive(t *testing.T) {
	scene{epochs: 1, play: func(w *world, ms []*machine) {
		w.slowDisks(throttledFsync, ms...)
		w.shows(ms[1], "that it is slow", func(s control.Status) bool { return s.Code == "quorum_slow" })
		w.pass(5 * time.Second)
		for range 80 {
			w.pass(time.Second)
			w.expect(slices.ContainsFunc(ms, func(m *machine) bool { return m.agent().Report().Ready }), "a ready member")
			s, _ := ms[1].status()
			w.expect(s.State != control.NoQuorum, "quorum in the status: %s", s.Reason)
		}
		w.isRefused("has quorum", func() error { return w.recover(ms[1], lost(ms[0], ms[2])) })
	}}.run(t)
}

// An operator on a member that is cut off takes the slow majority for lost.
func TestSlowQuorumVetoes(t *testing.T) {
	scene{setup: setup{foundingWait: 30 * time.Second}, epochs: 1, play: func(w *world, ms []*machine) {
		w.isolate(ms[2])
		w.slowDisks(throttledFsync, ms[:2]...)
		w.pass(20 * time.Second)
		w.insists(func() error { return w.authorize(ms[2], lost(ms[:2]...)) })
		w.pass(time.Minute)
		w.expect(w.epochs() == 1, "no new epoch")
	}}.run(t)
}

// Members that load their databases for minutes are not deadlocked.
func TestLoadingIsNoDeadlock(t *testing.T) {
	scene{setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
		w.slowLoads(150*time.Second, ms[:2]...)
		w.killEtcd(ms[:2]...)
		w.shows(ms[2], "who is loading", func(s control.Status) bool { return strings.Contains(s.Reason, "loading its database") })
		w.await(2*patience, "quorum", func() bool {
			s, _ := ms[2].status()
			if s.State != control.NoQuorum {
				return true
			}
			w.expect(!strings.Contains(nextStep(s), "`quorate recover"), "no offer of a recovery: %s", nextStep(s))
			return false
		})
	}}.run(t)
}

// What a rewind of a slow member undoes stays readable, with the logins between the writes.
func TestSlowMemberRewinds(t *testing.T) {
	scene{setup: setup{size: 1, logins: true}, epochs: 2, allows: ending(rewound), play: func(w *world, ms []*machine) {
		before := w.writeThrough(ms[0])
		w.slowDisks(throttledFsync, ms...)
		w.pass(7 * time.Second)
		w.insists(func() error { return w.rewind(ms[0], before.revision) })
	}}.run(t)
}
