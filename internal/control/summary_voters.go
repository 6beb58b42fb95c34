package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// This file judges the voters: whether they are a quorum, and what they lack if they are.

// outage says why there is no quorum, as far as is known. Its code is empty if there is one.
func (s Status) outage(led bool) sighting {
	code, why := lost(s, led)
	switch {
	case code == "":
		return sighting{}
	case s.Fatal.Index > 0:
		return seen(CodeFatalEntry, fmt.Sprintf("%s; to continue from just before it, run `%s`", s.Fatal, s.Fatal.Remedy), fatalDetail(s.Fatal))
	}
	return seen(code, s.unsure(withClauses(why, s.loading())), s.loading()...)
}

func fatalDetail(f cluster.FatalEntry) string {
	return fmt.Sprintf("the request is %s, at Raft index %d", cmp.Or(f.Request, "unknown"), f.Index)
}

func lost(s Status, led bool) (Code, string) {
	switch {
	case s.Voters == 0 && s.Epoch == 0 && !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Epoch > 0 }):
		if s.hasUnreadLedger() {
			return CodeNotBootstrapped, "no node has data, and not all have read the store, so it is unknown whether the cluster exists"
		}
		return CodeNotBootstrapped, "the cluster has not been bootstrapped yet"
	case s.Proven:
	case !led:
		return CodeNoLeader, "no leader responds"
	case s.Tolerance < 0:
		return CodeQuorumLost, fmt.Sprintf("%d of %d voters are healthy", s.Healthy, s.Voters)
	}
	return "", ""
}

func (s Status) hasUnreadLedger() bool {
	return slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Code == "ledger_unread" })
}

// unsure adds that an agent that has just started may not know.
func (s Status) unsure(why string) string {
	if s.Starting {
		return why + ", but this agent has just started and may not have heard from the others"
	}
	return why
}

// voterFaults are what a cluster with quorum lacks of its voters, or of their agents.
func (s Status) voterFaults(led bool) []sighting {
	all := s.absences(led)
	if s.Voters > 0 && s.Voters < s.Size {
		all = append(all, seen(CodeTooFewVoters, fmt.Sprintf("only %d of the %d configured voters exist", s.Voters, s.Size)))
	}
	var first Code
	if len(all) > 0 {
		first = all[0].code
	}
	if first == CodeTooFewVoters || first == CodeVotersUnhealthy {
		all[0].reason, all[0].details = withClauses(all[0].reason, s.holdups()), s.holdups()
	}
	if first == CodeTooFewVoters { // another machine would not help
		all = slices.Insert(all, 0, s.forbiddenOverwrites())
	}
	for _, n := range s.Nodes {
		if n.Stopping && n.Votes() {
			all = append(all, seen(CodeVotersUnhealthy, "etcd on "+n.Name+" is stopping").on(s.Label(n)).saying(stopping))
		}
	}
	return append(all, s.slowness())
}

// absences are the unhealthy voters and the unresponsive agents. The reason of the first covers both.
func (s Status) absences(led bool) (all []sighting) {
	well := s.Healthy + s.Vouched + s.Unchecked
	counted := 2*well > s.Voters // else a quorum is proven, and who else is in it is not known
	mute := s.mute(!led || !counted)
	isLearningOfThem := s.Starting && len(mute) > 0
	if counted && well < s.Voters && !isLearningOfThem {
		g := s.unhealthyVoters(fmt.Sprintf("%d of %d voters are healthy", well-s.Unchecked, s.Voters))
		isKnownUnhealthy := func(name string) bool { return !slices.Contains(mute, name) }
		if !slices.ContainsFunc(g.nodes, isKnownUnhealthy) { // no leader's agent watches them
			g = g.saying(healthUnknown)
		}
		all = append(all, g)
	}
	switch names := strings.Join(mute, ", "); {
	case isLearningOfThem:
		all = append(all, seen(CodeAgentStarting, "this agent has just started and has not yet heard from "+names).on(mute...))
	case len(mute) == 1:
		all = append(all, seen(CodeAgentsUnresponsive, "the agent of "+names+" does not respond").on(mute...))
	case len(mute) > 1:
		all = append(all, seen(CodeAgentsUnresponsive, "the agents of "+names+" do not respond").on(mute...))
	case !counted:
		all = append(all, s.unhealthyVoters(fmt.Sprintf("the cluster has quorum, but only %d of %d voters report that they are healthy", s.Healthy, s.Voters)))
	case !led:
		all = append(all, seen(CodeNoLeaderAgent, "the leader's agent does not respond"))
	}
	if len(all) == 2 {
		all[0].reason += "; " + all[1].reason
	}
	if isLearningOfThem { // only the voters whose own agents say so are known to be unhealthy
		if names := s.labels(func(n Node) bool { return n.isUnhealthyVoter() && !n.Unresponsive() }); names != nil {
			all = append(all, seen(CodeVotersUnhealthy, "etcd is unhealthy on "+strings.Join(names, ", ")).on(names...))
		}
	}
	return s.withoutRepeats(all)
}

// withoutRepeats leaves out what only repeats an earlier finding. A voter whose agent is stalled or
// cannot log in does not count as healthy, and does not lead, but the cure is that finding's.
func (s Status) withoutRepeats(absences []sighting) []sighting {
	isExplained := func(n Node) bool {
		return n.Stall != "" || n.Health == "denied" || n.Health == stuck || n.Health == refuses
	}
	if !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Votes() && isExplained(n) }) {
		return absences
	}
	others := s.labels(func(n Node) bool { return n.isUnhealthyVoter() && !isExplained(n) })
	var kept []sighting
	for _, g := range absences {
		switch {
		case g.code == CodeVotersUnhealthy && others != nil:
			kept = append(kept, g.on(others...))
		case g.code != CodeVotersUnhealthy && g.code != CodeNoLeaderAgent:
			kept = append(kept, g)
		}
	}
	return kept
}

func (s Status) unhealthyVoters(reason string) sighting {
	return seen(CodeVotersUnhealthy, reason).on(s.labels(Node.isUnhealthyVoter)...)
}

// Votes reports that the node is a voter, which may be the leader.
func (n Node) Votes() bool { return n.Role == "voter" || n.Role == "leader" }

func (n Node) isUnhealthyVoter() bool {
	return n.Votes() && n.Health != "healthy" && n.Health != NotChecked && !n.Vouched
}

// mute are the voters whose agents do not answer while their etcds are well; with
// unknown also those of which nothing is known, while there is a quorum.
func (s Status) mute(unknown bool) []string {
	return s.names(func(n Node) bool {
		return n.Health == unheard && n.Role != "learner" && (n.Vouched || unknown && s.Proven)
	})
}

func (s Status) names(matches func(Node) bool) (all []string) {
	for _, n := range s.Nodes {
		if matches(n) {
			all = append(all, n.Name)
		}
	}
	return all
}

// labels is like names, for nodes that may share their name with a replacement.
func (s Status) labels(matches func(Node) bool) (all []string) {
	for _, n := range s.Nodes {
		if matches(n) {
			all = append(all, s.Label(n))
		}
	}
	return all
}

func withClauses(reason string, clauses []string) string {
	return strings.Join(append([]string{reason}, clauses...), "; ")
}
