package agents

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// This file is rule 8: beside lasting slowness, the agents add no election to plain etcd's, except a
// leadership transfer after which a quorum commits faster. Status names the slow voters, and no others.

const (
	// paceTrial has room for three transfers, at the agents' rate of one a minute.
	paceTrial = 4 * time.Minute
	// longestStall is how long a starved process waits for the CPU at most.
	longestStall    = 380 * time.Millisecond
	electionTimeout = time.Second
)

// transfer is a leadership transfer that an agent has asked for.
type transfer struct{ from, to *machine }

// endurePace makes random voters slow for ever. It reports false if the cluster is not healthy to begin with.
func (s *storm) endurePace(seed uint64) bool {
	d, ms := newDice(seed, 6), s.members()
	if !s.whole || len(ms) == 0 {
		return false
	}
	t, isHealthy := s.beginTrial(ms[0].g)
	if !isHealthy {
		return false
	}
	voters := t.voters()
	t.checkPace(voters, func() {
		if d.percent(15) {
			t.sicken("slow while it leads", sickness{overloaded: true}, voters...)
			return
		}
		slow := d.shuffled(voters)[:1+d.IntN(len(voters))]
		if d.percent(50) && !slices.Contains(slow, voters[0]) {
			slow[0] = voters[0]
		}
		fsync := pick(d, d.between(50*time.Millisecond, 900*time.Millisecond), d.between(1100*time.Millisecond, 1500*time.Millisecond))
		for _, m := range slow {
			if d.percent(30) {
				t.sicken("short of CPU", sickness{starved: true}, m)
			} else {
				t.slowDisks(fsync, m)
			}
		}
	})
	return true
}

// checkPace lets the slowness begin, judges what the agents do about it, and ends it.
func (w *world) checkPace(voters []*machine, begin func()) {
	before := locked(w, func() int { return len(w.transfers) })
	begin()
	w.pass(paceTrial)
	w.await(time.Minute, "a leader", func() bool { return slices.Contains(voters, w.leader()) })
	leader := w.leader()
	if why := locked(w, func() string { return misled(voters, leader, w.transfers[before:]) }); why != "" {
		w.failPace(why)
	}
	var why string
	if !w.until(time.Minute, func() bool { why = w.misnamed(voters); return why == "" }) {
		w.failPace(why)
	}
	w.sicken("cured", sickness{}, voters...)
	w.slowDisks(0, voters...)
}

func (w *world) failPace(why string) {
	doing := w.describe()
	w.with(func() { w.fail(needlessElection, "%s (%s)", why, doing) })
	panic(ended{})
}

// cost is what the machine adds to a write that needs it.
func (m *machine) cost() time.Duration {
	if m.sick.starved {
		return m.syncTime + longestStall/2
	}
	return m.syncTime
}

// commitTime is how long a write takes under that leader, which needs itself and the fastest quorum.
func commitTime(voters []*machine, leader *machine) time.Duration {
	var costs []time.Duration
	for _, m := range voters {
		costs = append(costs, m.cost())
	}
	slices.Sort(costs)
	return max(leader.cost(), costs[len(costs)/2])
}

// isFarBelow leaves the agents a wide margin for noise.
func isFarBelow(a, b time.Duration) bool { return 7*a+45*time.Millisecond < b }

// misled says which transfer was needless, or which one is missing.
func misled(voters []*machine, leader *machine, made []transfer) string {
	if leader.sick.overloaded { // only a try can show that the slowness follows the leader
		if len(made) > 1 {
			return fmt.Sprintf("%d transfers, although the first did not help", len(made))
		}
		return ""
	}
	for _, x := range made {
		if was, is := commitTime(voters, x.from), commitTime(voters, x.to); is >= min(was, electionTimeout) {
			return fmt.Sprintf("a transfer from %s, with %s for a write, to %s, with %s", x.from.label, was, x.to.label, is)
		}
	}
	for _, m := range voters {
		if now, could := commitTime(voters, leader), commitTime(voters, m); isFarBelow(could, now) {
			return fmt.Sprintf("%s still leads, with %s for a write; %s would need %s", leader.label, now, m.label, could)
		}
	}
	return ""
}

// misnamed says which voter the status wrongly calls slower than the others, or leaves out.
func (w *world) misnamed(voters []*machine) string {
	s, _ := voters[0].status()
	return locked(w, func() string {
		least := slices.MinFunc(voters, func(a, b *machine) int { return int(a.cost() - b.cost()) }).cost()
		for _, m := range voters {
			named := slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return n.Name == m.name && n.Ailment == plan.SlowVoter })
			switch {
			case named && m.cost() == least && !m.isStalled():
				return fmt.Sprintf("status calls %s slow, but no voter is faster: %s", m.label, s.Reason)
			case !named && isFarBelow(least, m.cost()):
				return fmt.Sprintf("status does not call %s slow: %s", m.label, s.Reason)
			}
		}
		if least >= electionTimeout && s.State == control.Healthy {
			return "every voter is slow, but status is healthy"
		}
		return ""
	})
}

// leader returns the machine that leads in the newest term.
func (w *world) leader() *machine {
	m, _ := w.leaderAndTerm()
	return m
}

func (w *world) leaderAndTerm() (leader *machine, term uint64) {
	w.with(func() {
		for _, m := range w.machines {
			if s := m.etcd; s.runs() && s.leader == s.id && s.raft.BasicStatus().GetTerm() > term {
				leader, term = m, s.raft.BasicStatus().GetTerm()
			}
		}
	})
	return leader, term
}
