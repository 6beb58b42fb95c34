//go:build integration

package agents

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// lasting plays a scene under rule 7. The story gets the voters with the leader first.
func lasting(name string, s setup, story func(t *trial, d dice, voters []*machine)) scene {
	return scene{name: name, setup: s, epochs: 1, play: func(w *world, _ []*machine) {
		t, isHealthy := w.beginTrial(w.production)
		w.expect(isHealthy, "a healthy cluster")
		story(t, newDice(1, 5), t.voters())
		t.checkProgress()
		for len(t.machinesOf(t.group)) < t.group.size { // finish boots them
			t.add(t.group)
		}
	}}
}

func (t *trial) votes(m *machine) bool { return slices.Contains(t.voters(), m) }

// cure ends a machine's defect.
func (t *trial) cure(m *machine) {
	delete(t.defects, m)
	t.cutStores(works, m)
	t.sicken("cured", sickness{}, m)
	t.with(func() { m.slowness = slowness{} })
}

// addSlowLearner grows a cluster of one voter by a learner that is known to be slow before it has caught up.
func (t *trial) addSlowLearner(voter *machine) *machine {
	t.with(func() { t.group.size = 3 })
	t.reconfigure(func(c *config) { c.size = 3 }, voter)
	m := t.add(t.group)
	t.defects[m] = slowFsyncs
	t.slowDisks(6*time.Second, m)
	t.boot(m)
	t.decides("change_voter_slow", voter)
	return m
}

func TestSlowLearner(t *testing.T) {
	one := setup{size: 1}
	runScenes(t, []scene{
		lasting("makes way for good machines", one, func(t *trial, d dice, voters []*machine) {
			t.addSlowLearner(voters[0])
			good := t.add(t.group)
			t.boot(good)
			t.await(patience, "the good machine votes", func() bool { return t.votes(good) })
		}),
		lasting("stays if it is cured within a minute", one, func(t *trial, d dice, voters []*machine) {
			m := t.addSlowLearner(voters[0])
			first := locked(t.world, func() *server { return m.etcd })
			t.boot(t.add(t.group))
			t.pass(30 * time.Second)
			t.cure(m)
			t.await(patience, "it votes", func() bool { return t.votes(m) })
			t.expect(locked(t.world, func() bool { return m.etcd == first }), "that it was never removed")
		}),
		lasting("is named if no machine is better", one, func(t *trial, d dice, voters []*machine) {
			t.addSlowLearner(voters[0])
		}),
		lasting("a spare that never starts lets the next one in", setup{}, func(t *trial, d dice, voters []*machine) {
			t.addSpare(fullDisk, d)
			t.pass(time.Second)
			t.boot(t.add(t.group))
			t.destroy(voters[1])
		}),
		lasting("a slow leader adds one learner once", setup{}, func(t *trial, d dice, voters []*machine) {
			t.afflict(voters[0], slowProcess, d)
			t.showsCode(voters[1], "quorum_slow")
			t.replace(voters[2])
		}),
	})
}

func TestRollBesideLastingFaults(t *testing.T) {
	rolls := func(t *trial, m *machine, with defect, d dice) {
		t.afflict(m, with, d)
		t.pass(15 * time.Second)
		t.startRoll()
		t.expect(t.rolls, "a rolling restart")
	}
	lastByName := func(voters []*machine) *machine {
		return slices.MaxFunc(voters[1:], func(a, b *machine) int { return strings.Compare(a.name, b.name) })
	}
	runScenes(t, []scene{
		lasting("a slow follower restarts first", setup{}, func(t *trial, d dice, voters []*machine) {
			rolls(t, lastByName(voters), slowProcess, d)
		}),
		lasting("so does a slow leader", setup{}, func(t *trial, d dice, voters []*machine) {
			rolls(t, voters[0], slowProcess, d)
		}),
		lasting("a spare replaces a voter that stays slow", setup{}, func(t *trial, d dice, voters []*machine) {
			t.boot(t.add(t.group))
			rolls(t, voters[1], slowFsyncs, d)
		}),
		lasting("but not one that is cured within a minute", setup{}, func(t *trial, d dice, voters []*machine) {
			t.boot(t.add(t.group))
			rolls(t, voters[1], slowMachine, d)
			t.pass(time.Minute)
			t.cure(voters[1])
			t.await(patience, "the end of the rolling restart", voters[0].knowsRollDone)
			t.expect(t.votes(voters[1]), "that it is still a voter")
		}),
		lasting("without a spare, status names it", setup{}, func(t *trial, d dice, voters []*machine) {
			rolls(t, voters[1], slowMachine, d)
			t.pass(leastBlocking + time.Minute)
			t.expect(t.votes(voters[1]) && voters[0].agent().NewestRoll().State == cluster.RollOpen, "that the others still wait")
		}),
	})
}

// leastBlocking is how long a voter may hold up a restart before a spare replaces it.
const leastBlocking = 2 * time.Minute

func TestStoreRefusesLeader(t *testing.T) {
	stays := func(t *trial, leader *machine, d time.Duration) {
		moved := t.until(d, func() bool { return t.voters()[0] != leader })
		t.expect(!moved, "that leadership stays")
	}
	replaces := func(f linkFault) func(*trial, dice, []*machine) {
		return func(t *trial, _ dice, voters []*machine) {
			t.cutStores(f, voters[0])
			t.replace(voters[2])
		}
	}
	runScenes(t, []scene{
		lasting("every request", setup{}, replaces(fails)),
		lasting("its writes", setup{}, replaces(readOnly)),
		lasting("for a minute", setup{}, func(t *trial, _ dice, voters []*machine) {
			t.cutStores(fails, voters[0])
			stays(t, voters[0], time.Minute)
			t.cutStores(works, voters[0])
			stays(t, voters[0], time.Minute)
		}),
		lasting("during a pause", setup{}, func(t *trial, _ dice, voters []*machine) {
			t.insists(func() error { return t.pause(voters[0]) })
			t.cutStores(fails, voters[0])
			stays(t, voters[0], 150*time.Second)
			t.isRefused("run the command with --agent=", func() error { return t.resume(voters[0]) })
			t.insists(func() error { return t.resume(voters[1]) })
		}),
		lasting("a follower is named, until it is repaired", setup{}, func(t *trial, _ dice, voters []*machine) {
			t.cutStores(fails, voters[1])
			s := t.showsCode(voters[0], "store_failing")
			t.expect(strings.Contains(s.Reason, voters[1].name), "its name in %q", s.Reason)
			t.cure(voters[1])
			t.await(30*time.Second, "a healthy status", t.isAtRest)
		}),
		lasting("and every other machine", setup{}, func(t *trial, _ dice, voters []*machine) {
			t.cutStores(readOnly, voters...)
			t.destroy(voters[2])
			stays(t, voters[0], 150*time.Second)
			t.noBackups = true
		}),
	})
}
