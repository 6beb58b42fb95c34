package page

import (
	"slices"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// holdups are the steps for what keeps a cluster from getting its voters.
func holdups(s control.Status) (all []Action) {
	if slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return n.Role == "leader" && n.StoreFails }) {
		all = append(all, doctor("Restore access to the store: no member is added or replaced until then. Check the store from the leader's machine:"))
	} else if who := labels(s, func(n control.Node) bool { return !votes(n) && n.StoreFails }); who != "" {
		all = append(all, say("Restore access to the store on "+who+": a node cannot join without it."))
	}
	if who := labels(s, control.Node.IsSlowLearner); who != "" {
		all = append(all, say(who+" is slow, so it does not become a voter while the quorum would need it. "+
			"Repair its disk, or start an agent on a faster machine, which then joins in its place."))
	}
	return append(all, lastingFaults(s)...)
}

// tooFewVoters advises waiting only if a node may be joining, and nothing is known to hold it up.
func tooFewVoters(s control.Status) []Action {
	if all := holdups(s); all != nil {
		return all
	}
	if !slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return !votes(n) }) {
		return []Action{say(addMachine)}
	}
	return slices.Clone(actions[control.CodeTooFewVoters])
}

// slowMinority is the step for a few slow members among prompt ones, or nil if a majority is slow.
func slowMinority(s control.Status) []Action {
	isSlow := func(n control.Node) bool { return n.Slow }
	prompt := slices.DeleteFunc(slices.Clone(s.Nodes), func(n control.Node) bool { return n.Slow || !votes(n) })
	if 2*len(prompt) <= s.Voters || !slices.ContainsFunc(s.Nodes, isSlow) {
		return nil
	}
	return []Action{doctor("Only etcd on " + labels(s, isSlow) + " is slow, and the other voters are a quorum. " +
		"Check that machine's CPU, memory and disk. If it is fine, restart its quorate service. Measure its disk and network:")}
}

// heldRoll is the step for a rolling restart that waits for a slow voter, or nil.
func heldRoll(s control.Status) []Action {
	who := labels(s, func(n control.Node) bool { return votes(n) && (n.Slow || n.Fsync >= plan.SlowFsync) })
	waits := slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return n.Code == "restart_voter_slow" })
	if who == "" || !waits || s.Code != control.CodeVoterImpaired && slowMinority(s) == nil {
		return nil
	}
	return []Action{say("Planned restarts wait while the quorum would need " + who + ". If a restart does not cure it, a node that stands by replaces it " +
		"after --dead-after, unless that node has --join add. To replace it now, run `quorate leave` on its machine.")}
}
