package status

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// This file judges the members that have no agent, by the checks of an agent with --backup-only.

// NotChecked is the health of a member that no agent can see.
const NotChecked = "not checked"

type checks map[cluster.MemberID]cluster.MemberCheck

// freshChecks returns those of the first agent that makes any.
func freshChecks(reports []cluster.Report, now time.Time) checks {
	all := checks{}
	checker, _ := cluster.First(reports, func(r cluster.Report) bool { return r.Checks != nil && r.Stall == "" && fresh(reports, r, now) })
	for _, c := range checker.Checks {
		all[c.Member] = c
	}
	return all
}

// prove stands in for p if no agent's own member proves a quorum.
func (all checks) prove(p proof, members []cluster.Member) proof {
	for _, m := range members {
		if c := all[m.ID]; !p.stands && !m.Learner && c.Result == cluster.CheckServes {
			return proof{stands: true, leader: c.Etcd.Leader}
		}
	}
	return p
}

// withoutAgent fills in the row of a member that needs no agent, from what the other agents see of its etcd.
func withoutAgent(n *Node, m cluster.Member, p proof, c cluster.MemberCheck, reports []cluster.Report) {
	switch n.Doing = "no agent responds there"; {
	case c.Result == cluster.CheckServes:
		n.Health, n.DBSize, n.Etcd = "healthy", c.Etcd.DBSize, c.Etcd.Version
	case p.vouches(m, reports):
		n.Health = "healthy"
	case c.Result == cluster.CheckLeaderless:
		n.Health = "no leader"
	case c.Result == cluster.CheckHidden:
		n.Health, n.Doing = NotChecked, n.Doing+"; its etcd runs, but this agent cannot use its client port"
	case c.Result == cluster.CheckRefused, p.keeper != nil && !m.Learner:
		n.Health = "down"
	default:
		n.Health = NotChecked
	}
	if p.leads(m) {
		n.Role = "leader"
	}
}

// mayHaveQuorum reports that nothing shows a loss of quorum. A majority that is seen to fail shows it.
// So does a member that has no leader, once the unchecked ones are all found silent.
func (all checks) mayHaveQuorum(s Status, reports []cluster.Report) bool {
	isLeaderless := slices.ContainsFunc(reports, func(r cluster.Report) bool { return r.Etcd.MemberID != 0 && r.Etcd.Leader == 0 })
	mayServe := s.Voters == 0
	for _, n := range s.Nodes {
		result := all[n.MemberID].Result
		isLeaderless = isLeaderless || result == cluster.CheckLeaderless
		mayServe = mayServe || n.Health == NotChecked && result != cluster.CheckSilent
	}
	return s.Healthy+s.Unchecked >= cluster.Quorum(s.Voters) && (mayServe || !isLeaderless)
}

// judgeSource says how much is not backed up, and corrects the verdict if no agent has an etcd to back up.
func (s *Status) judgeSource(all checks, reports []cluster.Report) {
	for _, r := range reports {
		if u := r.Unshipped; u != nil && r.Stall == "" && (s.Unshipped == nil || *u > *s.Unshipped) {
			s.Unshipped = u
		}
	}
	if !reports[0].BackupOnly || slices.ContainsFunc(reports, func(r cluster.Report) bool { return r.Etcd.HasQuorum() }) {
		return
	}
	s.BackupsStopped = "no member with an agent is serving"
	switch {
	case s.Proven:
		s.Findings = slices.DeleteFunc(s.Findings, func(f Finding) bool { return f.Code == CodeNoLeaderAgent }) // it only repeats this
		s.overrule(Degraded, sighting{code: CodeNotBackedUp})
	case all.mayHaveQuorum(*s, reports):
		s.Tolerance = 0
		s.overrule(Degraded, sighting{code: CodeNotBackedUp})
	}
	mayLackWrites := s.Unshipped == nil && s.State != NoQuorum || s.Unshipped != nil && *s.Unshipped > 0
	s.ShippingStopped = s.ShippingStopped || mayLackWrites && reports[0].Log != nil
}
