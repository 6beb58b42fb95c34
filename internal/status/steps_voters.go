package status

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/slice"
)

// bringBackAgents also covers the voters of which nothing is known, unless CodeVotersUnhealthy does.
func bringBackAgents(s Status, _ Finding) (all []Action) {
	if who := s.who(func(n Node) bool { return n.Vouched }); who != "" {
		all = append(all, say("Start the quorate service on "+who+", and check that the other nodes reach its port (2378 by default). Leave etcd running there: it is healthy."))
	}
	if s.Has(CodeVotersUnhealthy) && all != nil {
		return all
	}
	return withRoll(s, slices.Concat(all, absentMembers(s), endHoldups(s)))
}

func absentMembers(s Status) (all []Action) {
	isAbsent := func(n Node) bool { return n.Unresponsive() && !n.Vouched }
	if who := s.who(func(n Node) bool { return isAbsent(n) && s.distrusts(n) }); who != "" {
		all = append(all, say("The agent on "+who+" is running, but TLS connections to it fail. Follow the finding `tls_rejected` below."))
	}
	if who := s.who(func(n Node) bool { return isAbsent(n) && !s.distrusts(n) }); who != "" {
		all = append(all, say("Bring back "+who+": check the machine, its quorate service and the network. "+
			"If a machine is permanently gone, replace it with a new one. The cluster has quorum, so it needs no recovery."))
	}
	return all
}

func bringBackVoters(s Status, _ Finding) []Action {
	all := slices.Concat(absentMembers(s), endHoldups(s))
	mayRestart := func(n Node) bool {
		isExplained := n.Unresponsive() || n.Stall != "" || n.Health == "denied" || lastingFault(n) != ""
		return n.Votes() && n.Health != "healthy" && !isExplained
	}
	if who := s.who(mayRestart); who != "" && !isRolling(s) {
		all = append(all, say("Allow a few seconds for etcd on "+who+": the agent restarts it by itself. If this lasts, fix the error that status shows for it."))
	}
	return withRoll(s, all)
}

func isRolling(s Status) bool { return s.Roll != nil && s.Roll.Open() }

// withRoll adds what a rolling restart does meanwhile. It never returns nothing.
func withRoll(s Status, all []Action) []Action {
	switch {
	case isRolling(s) && all != nil:
		return append(all, Action{Text: "The rolling " + string(s.Roll.Kind) + " waits until then. See how far it is:", Command: "quorate roll --watch"})
	case isRolling(s):
		return []Action{{Text: "The members are restarting one at a time. Follow the rolling " + string(s.Roll.Kind) + ":", Command: "quorate roll --watch"}}
	case all == nil:
		return []Action{watch("A member is restarting or leaving. Follow it:")}
	}
	return all
}

// endHoldups are the steps for what keeps a cluster from getting its voters.
func endHoldups(s Status) (all []Action) {
	if i := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Role == "leader" && n.StoreFails }); i >= 0 {
		check := doctor("Restore access to the store: no member is added or replaced until then. Check the store from the leader's machine:")
		check.Agent = s.Nodes[i].Agent
		all = append(all, check)
	} else if who := s.who(func(n Node) bool { return !n.Votes() && n.StoreFails }); who != "" {
		all = append(all, say("Restore access to the store on "+who+": a node cannot join without it."))
	}
	if who := s.who(Node.isSlowLearner); who != "" {
		all = append(all, say(who+" is slow, so it is not promoted to a voter: it would slow down every write. "+
			"Repair its disk, or start an agent on a faster machine, which then joins in its place."))
	}
	return append(all, lastingFaults(s)...)
}

// addVoters advises waiting only if a node may be joining, and nothing is known to hold it up.
func addVoters(s Status, _ Finding) []Action {
	if all := endHoldups(s); all != nil {
		return all
	}
	add := say("Start an agent on another machine, with the same settings. It joins by itself.")
	if s.some(func(n Node) bool { return !n.Votes() }) {
		add.Text += " If one is already joining, wait for it."
	}
	return []Action{add}
}

func speedUp(s Status, _ Finding) []Action {
	if isSlowMinority(s) {
		return append([]Action{doctor("Only etcd on " + s.who(Node.isSlow) + " is slow, and the other voters are a quorum. " +
			"Check that machine's CPU, memory and disk. If it is fine, restart its quorate service. Measure its disk and network:")}, heldRoll(s)...)
	}
	return []Action{doctor("Give the members faster disks, or reduce the load. A recovery or a restart does not help. Measure a slow machine's disk and network:")}
}

func repairVoter(s Status, _ Finding) []Action {
	return append([]Action{doctor("Fix the cause above. If it is not clear, check that machine's CPU and memory, and measure its disk and network:")}, heldRoll(s)...)
}

// isSlowMinority reports that some members are slow, and that the other voters are a quorum.
func isSlowMinority(s Status) bool {
	prompt := slices.DeleteFunc(slices.Clone(s.Nodes), func(n Node) bool { return n.isSlow() || !n.Votes() })
	return 2*len(prompt) > s.Voters && s.some(Node.isSlow)
}

// heldRoll is the step for a rolling restart that waits for a slow voter, or nil.
func heldRoll(s Status) []Action {
	isSlow := func(n Node) bool { return n.Votes() && n.isSlow() }
	who := s.who(isSlow)
	waits := s.isDeciding("restart_voter_slow")
	isMinority := s.Has(CodeVoterImpaired) || isSlowMinority(s)
	if who == "" || !waits || !isMinority {
		return nil
	}
	slow := s.Nodes[slices.IndexFunc(s.Nodes, isSlow)]
	return []Action{
		say("Planned restarts wait while the quorum would need " + who + ". If a restart does not cure it, a node that stands by replaces it " +
			"after --dead-after, unless that node has --join add."),
		{Text: "Only to replace it now, remove " + s.Label(slow) + " from the cluster:", Command: "quorate leave", Agent: slow.Agent, Risky: true}}
}

// lastingFault is what keeps a node's etcd from serving, if waiting does not help; else "".
func lastingFault(n Node) string {
	switch {
	case n.Health == "healthy" || n.Stall != "":
	case n.PeerRejects != "":
		return n.PeerRejects
	case n.Health == "down" && n.Error != "" && n.decides(plan.VerbStart):
		return n.Error
	case n.Health == "down" && n.Code == "etcd_backoff":
		return cmp.Or(n.LastExit, n.Error)
	}
	return ""
}

// lastingFaults has one action for each such fault.
func lastingFaults(s Status) (all []Action) {
	for fault, nodes := range slice.Groups(s.Nodes, lastingFault) {
		if fault != "" {
			all = append(all, Action{Text: "Fix the error that keeps etcd on " + listNames(slice.Map(nodes, s.Label)) + " from serving:", Error: fault})
		}
	}
	return all
}
