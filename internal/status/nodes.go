package status

import (
	"net/url"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Votes reports that the node is a voter, which may be the leader.
func (n Node) Votes() bool { return n.Role == "voter" || n.Role == "leader" }

// Unresponsive reports that the node is a member whose agent does not answer.
func (n Node) Unresponsive() bool { return n.Health == unheard }

func (n Node) isUnhealthyVoter() bool {
	return n.Votes() && n.Health != "healthy" && n.Health != NotChecked && !n.Vouched
}

// isHampered reports that the leader's agent has found the voter clearly worse than another.
func (n Node) isHampered() bool { return n.Ailment == plan.SlowVoter || n.Ailment == plan.BadLink }

// isSlow reports that the node answers late, or is a voter whose fsyncs outlast the election timeout.
func (n Node) isSlow() bool { return n.Slow || n.Votes() && n.Fsync >= plan.SlowFsync }

// isSlowLearner reports that the node is a learner that the quorum should not depend on.
func (n Node) isSlowLearner() bool {
	return n.Role == "learner" && (n.Slow || n.Fsync >= plan.SlowFsync)
}

// DescribeAilment is Ails as a sentence.
func (n Node) DescribeAilment() string {
	if n.Ailment == plan.BadLink {
		return n.Name + " has a " + n.Ails
	}
	return n.Name + " is " + n.Ails
}

// Address is the node's host without a scheme or port. Host is a peer URL while it is unresponsive.
func (n Node) Address() string {
	if u, err := url.Parse(n.Host); err == nil && u.Host != "" {
		return u.Hostname()
	}
	return n.Host
}

// Label is n's name, with its address if another node has that name too, as a lost member and its replacement do.
func (s Status) Label(n Node) string {
	if s.some(func(other Node) bool {
		return other.Name == n.Name && (other.MemberID != n.MemberID || other.Host != n.Host)
	}) {
		return n.Name + " (" + n.Address() + ")"
	}
	return n.Name
}

// KnowsLag reports that n.Lag was measured: the agents of n and of the leader both answer, and n's etcd runs.
func (s Status) KnowsLag(n Node) bool {
	led := s.some(func(l Node) bool { return l.Role == "leader" && !l.Unresponsive() && l.Stall == "" })
	return led && n.MemberID != 0 && (n.Agent != "" || !s.BackupOnly) && !slices.Contains([]string{unheard, "down", "denied", "stalled"}, n.Health)
}

func (s Status) some(matches func(Node) bool) bool { return slices.ContainsFunc(s.Nodes, matches) }

// isDeciding reports that some agent's decision has one of the codes.
func (s Status) isDeciding(codes ...plan.Code) bool {
	return s.some(func(n Node) bool { return slices.Contains(codes, n.Code) })
}

func (s Status) names(matches func(Node) bool) []string {
	return slice.Map(slice.Where(s.Nodes, matches), func(n Node) string { return n.Name })
}

// labels is like names, for nodes that may share their name with a replacement.
func (s Status) labels(matches func(Node) bool) []string {
	return slice.Map(slice.Where(s.Nodes, matches), s.Label)
}

// who lists the matching nodes for a sentence, or is "".
func (s Status) who(matches func(Node) bool) string { return listNames(s.labels(matches)) }

// listNames joins names for a sentence: "a, b and c".
func listNames(names []string) string { return english.WordSeries(names, "and") }
