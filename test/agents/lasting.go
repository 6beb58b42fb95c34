package agents

import (
	"fmt"
	"slices"
	"time"
)

// This file is the second phase of a schedule. Some faults stay for ever, while the cluster has
// members to replace, a rolling restart to finish and backups to take. See check_progress.go.

// defect is a fault that nobody repairs.
type defect string

const (
	slowFsyncs   defect = "a slow disk"
	slowProcess  defect = "a slow etcd process" // a restart of etcd cures it
	slowMachine  defect = "a slow machine"      // its disk is fast, and every etcd that it starts is slow
	deadSpare    defect = "no power once it is added"
	fullDisk     defect = "a full disk"
	storeRefuses defect = "a store that refuses it"
)

// snapshotEvery is --backup-interval in the second phase.
const snapshotEvery = time.Minute

// trial is the second phase under way.
type trial struct {
	*world
	group     *group
	defects   map[*machine]defect
	rolls     bool // the operator has started a rolling restart
	noBackups bool // the stores refuse every machine
}

// endure plays the second phase on the cluster that the first has left. It reports false if that is not healthy.
func (s *storm) endure(seed uint64) bool {
	d, ms := newDice(seed, 5), s.members()
	if !s.whole || len(ms) == 0 {
		return false
	}
	t, isHealthy := s.beginTrial(ms[0].g)
	if !isHealthy {
		return false
	}
	s.powerOff(without(s.all(), s.machinesOf(t.group)...)...) // a standby group would lend its machines
	voters := d.shuffled(t.voters())
	switch minority := (len(voters) - 1) / 2; {
	case minority == 0 || d.percent(25):
		t.regrow(d, voters)
	case d.percent(35):
		t.loseVoter(d, voters)
	default:
		t.impairVoters(d, voters[:1+d.IntN(minority)])
		t.addSpares(d, d.IntN(3))
		t.pass(d.between(time.Second, 20*time.Second))
		t.startRoll()
	}
	if t.group.store != nil && d.percent(8) {
		t.refuseAll()
	}
	t.checkProgress()
	return true
}

// beginTrial restarts the group's agents with frequent snapshots, and waits until the cluster is healthy.
func (w *world) beginTrial(g *group) (_ *trial, isHealthy bool) {
	w.note(nil, "THE SECOND PHASE BEGINS")
	t := &trial{world: w, group: g, defects: map[*machine]defect{}}
	w.with(func() { g.backupEvery, g.idle = snapshotEvery, false })
	w.reconfigure(func(c *config) { c.backupEvery = snapshotEvery }, w.machinesOf(g)...)
	w.pass(2 * drainTime) // until the old agents have ended
	return t, w.until(2*w.patience(), t.isAtRest)
}

// voters returns the machines whose etcd votes, with the leader first.
func (t *trial) voters() []*machine {
	return slices.DeleteFunc(t.byLead(t.group), func(m *machine) bool {
		return !locked(t.world, func() bool { return m.etcd.hasQuorum() && !m.etcd.isLearner() })
	})
}

// regrow leaves one voter, as a recovery does, or gives the only one a larger size. The first
// machine to join has a defect.
func (t *trial) regrow(d dice, voters []*machine) {
	recovers := t.group.store != nil && !t.group.static && !t.group.manual
	switch {
	case len(voters) == 1:
		t.with(func() { t.group.size = 3 })
		t.reconfigure(func(c *config) { c.size = 3 }, t.machinesOf(t.group)...)
	case recovers:
		t.destroy(without(t.machinesOf(t.group), voters[0])...)
	default:
		t.destroy(voters[0])
	}
	t.addSpare(pick(d, slowFsyncs, slowFsyncs, slowMachine, deadSpare, fullDisk), d)
	t.pass(d.between(5*time.Second, time.Minute))
	t.addSpares(d, t.group.size-2+d.IntN(2))
	if d.percent(30) {
		t.startRoll()
	}
}

// loseVoter needs one replacement, beside a voter that may have a defect with which it still votes.
func (t *trial) loseVoter(d dice, voters []*machine) {
	if d.percent(50) {
		t.afflict(voters[1], pick(d, slowProcess, slowMachine, storeRefuses), d)
		t.pass(d.between(time.Second, 20*time.Second))
	}
	if d.percent(40) {
		t.startRoll()
	}
	t.destroy(voters[0])
	t.addSpares(d, 1+d.IntN(2))
}

func (t *trial) impairVoters(d dice, voters []*machine) {
	for _, m := range voters {
		t.afflict(m, pick(d, slowFsyncs, slowFsyncs, slowProcess, slowProcess, slowMachine, fullDisk, storeRefuses), d)
	}
}

// addSpares boots that many machines, of which about a third have a defect. Those come first.
func (t *trial) addSpares(d dice, n int) {
	good := 0
	for range n {
		if d.percent(35) {
			t.addSpare(pick(d, slowFsyncs, slowMachine, deadSpare, fullDisk, storeRefuses), d)
			t.pass(time.Second)
		} else {
			good++
		}
	}
	for range good {
		t.boot(t.add(t.group))
	}
}

func (t *trial) addSpare(with defect, d dice) *machine {
	m := t.add(t.group)
	t.afflict(m, with, d)
	t.boot(m)
	return m
}

// afflict gives the machine a defect.
func (t *trial) afflict(m *machine, with defect, d dice) {
	if with == storeRefuses && t.group.store == nil {
		return
	}
	t.defects[m] = with
	t.change(fmt.Sprintf("FOR EVER: %s has %s", m.label, with), func() {
		switch with {
		case slowProcess:
			if m.etcd != nil {
				m.etcd.readTime = d.between(1600*time.Millisecond, 3*time.Second)
			}
		case slowMachine:
			m.readTime = d.between(1600*time.Millisecond, 3*time.Second)
		case deadSpare:
			m.before = func(q request) {
				if q.to == toEtcd && q.what == "start" {
					t.powerOff(m)
				}
			}
		case fullDisk:
			if m.isFull = true; m.etcd != nil {
				m.etcd.end("exit status 1", errDiskFull)
			}
		}
	})
	switch with {
	case slowFsyncs:
		t.slowDisks(d.between(1100*time.Millisecond, 2500*time.Millisecond), m)
	case storeRefuses:
		if t.cutStores(pick(d, fails, readOnly), m); d.percent(50) { // its agent has never reached them
			t.reconfigure(func(*config) {}, m)
		}
	}
}

const errDiskFull = "failed to save Raft hard state and entries: no space left on device"

// refuseAll takes the stores from every machine.
func (t *trial) refuseAll() {
	t.noBackups = true
	t.cutStores(fails, t.machinesOf(t.group)...)
}

// startRoll has the operator try every agent for a while. The command may be refused, with its reason.
func (t *trial) startRoll() {
	t.rolls = t.until(t.patience(), func() bool {
		if slices.ContainsFunc(t.voters(), func(m *machine) bool { return t.roll(m) == nil }) {
			return true
		}
		t.pass(5 * time.Second)
		return false
	})
}
