package page

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
)

// unresponsiveAgents also covers the voters of which nothing is known, unless CodeVotersUnhealthy does.
func unresponsiveAgents(s control.Status) (all []Action) {
	if who := labels(s, func(n control.Node) bool { return n.Vouched }); who != "" {
		all = append(all, say("Start the quorate service on "+who+", and check that the other nodes reach its port (2378 by default). Leave etcd running there: it is healthy."))
	}
	if s.Has(control.CodeVotersUnhealthy) && all != nil {
		return all
	}
	return withRoll(s, slices.Concat(all, absentMembers(s), holdups(s)))
}

func absentMembers(s control.Status) (all []Action) {
	isAbsent := func(n control.Node) bool { return n.Unresponsive() && !n.Vouched }
	isDistrusted := func(n control.Node) bool {
		return slices.ContainsFunc(s.Distrusted, func(nameAndError string) bool { return strings.HasPrefix(nameAndError, n.Name+": ") })
	}
	if who := labels(s, func(n control.Node) bool { return isAbsent(n) && isDistrusted(n) }); who != "" {
		all = append(all, say("The agent on "+who+" is running, but TLS connections to it fail. Follow the finding `tls_rejected` below."))
	}
	if who := labels(s, func(n control.Node) bool { return isAbsent(n) && !isDistrusted(n) }); who != "" {
		all = append(all, say("Bring back "+who+": check the machine, its quorate service and the network. "+
			"If a machine is permanently gone, replace it with a new one. The cluster has quorum, so it needs no recovery."))
	}
	return all
}

func unhealthyVoters(s control.Status) []Action {
	all := slices.Concat(absentMembers(s), holdups(s))
	mayRestart := func(n control.Node) bool {
		isExplained := n.Unresponsive() || n.Stall != "" || n.Health == "denied" || lastingFault(n) != ""
		return n.Votes() && n.Health != "healthy" && !isExplained
	}
	if who := labels(s, mayRestart); who != "" && !isRolling(s) {
		all = append(all, say("Allow a few seconds for etcd on "+who+": the agent restarts it by itself. If this lasts, fix the error that status shows for it."))
	}
	return withRoll(s, all)
}

func isRolling(s control.Status) bool { return s.Roll != nil && s.Roll.Open() }

// withRoll adds what a rolling restart does meanwhile. It never returns nothing.
func withRoll(s control.Status, all []Action) []Action {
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
