package page

import (
	"slices"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// holdups are the steps for what keeps a cluster from getting its voters.
func holdups(s control.Status) (all []Action) {
	if i := slices.IndexFunc(s.Nodes, func(n control.Node) bool { return n.Role == "leader" && n.StoreFails }); i >= 0 {
		check := doctor("Restore access to the store: no member is added or replaced until then. Check the store from the leader's machine:")
		check.Agent = s.Nodes[i].Agent
		all = append(all, check)
	} else if who := labels(s, func(n control.Node) bool { return !n.Votes() && n.StoreFails }); who != "" {
		all = append(all, say("Restore access to the store on "+who+": a node cannot join without it."))
	}
	if who := labels(s, control.Node.IsSlowLearner); who != "" {
		all = append(all, say(who+" is slow, so it is not promoted to a voter: it would slow down every write. "+
			"Repair its disk, or start an agent on a faster machine, which then joins in its place."))
	}
	return append(all, lastingFaults(s)...)
}

// tooFewVoters advises waiting only if a node may be joining, and nothing is known to hold it up.
func tooFewVoters(s control.Status) []Action {
	if all := holdups(s); all != nil {
		return all
	}
	if !slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return !n.Votes() }) {
		return []Action{say(addMachine)}
	}
	return slices.Clone(actions[control.CodeTooFewVoters])
}

// slowMinority is the step for a few slow members among prompt ones, or nil if a majority is slow.
func slowMinority(s control.Status) []Action {
	isSlow := func(n control.Node) bool { return n.Slow }
	prompt := slices.DeleteFunc(slices.Clone(s.Nodes), func(n control.Node) bool { return n.Slow || !n.Votes() })
	if 2*len(prompt) <= s.Voters || !slices.ContainsFunc(s.Nodes, isSlow) {
		return nil
	}
	return []Action{doctor("Only etcd on " + labels(s, isSlow) + " is slow, and the other voters are a quorum. " +
		"Check that machine's CPU, memory and disk. If it is fine, restart its quorate service. Measure its disk and network:")}
}

// heldRoll is the step for a rolling restart that waits for a slow voter, or nil.
func heldRoll(s control.Status) []Action {
	isSlow := func(n control.Node) bool { return n.Votes() && (n.Slow || n.Fsync >= plan.SlowFsync) }
	who := labels(s, isSlow)
	waits := slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return n.Code == "restart_voter_slow" })
	isMinority := s.Has(control.CodeVoterImpaired) || slowMinority(s) != nil
	if who == "" || !waits || !isMinority {
		return nil
	}
	slow := s.Nodes[slices.IndexFunc(s.Nodes, isSlow)]
	return []Action{
		say("Planned restarts wait while the quorum would need " + who + ". If a restart does not cure it, a node that stands by replaces it " +
			"after --dead-after, unless that node has --join add."),
		{Text: "Only to replace it now, remove " + s.Label(slow) + " from the cluster:", Command: "quorate leave", Agent: slow.Agent, Risky: true}}
}
