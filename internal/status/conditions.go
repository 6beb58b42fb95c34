package status

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

// facts are what the entries' conditions read.
type facts struct {
	*Status
	reports  []cluster.Report
	leader   cluster.Report // of the leader's agent, if led
	led      bool
	leaderID cluster.MemberID // as etcd tells it, also if not led
	store    []sighting       // that the store fails the whole cluster
	late     string           // why the second store is not current
}

func seenIf(holds bool, nodes ...string) []sighting {
	if !holds {
		return nil
	}
	return []sighting{{nodes: nodes}}
}

// because sees a fault if it has a cause.
func because(cause string, nodes ...string) []sighting {
	if cause == "" {
		return nil
	}
	return []sighting{{nodes: nodes, details: []string{cause}}}
}

// where is the condition that some node matches.
func where(matches func(Node) bool) func(facts) []sighting {
	return func(f facts) []sighting { return seenIf(f.some(matches), f.names(matches)...) }
}

// onNodes is the condition that some node has a cause.
func onNodes(cause func(Node) string) func(facts) []sighting {
	return func(f facts) []sighting {
		return slices.Concat(slice.Map(f.Nodes, func(n Node) []sighting { return because(cause(n), n.Name) })...)
	}
}

// firstReported is like onNodes, for a fault of the cluster that any agent may notice.
func firstReported(cause func(*cluster.Report) string) func(facts) []sighting {
	return func(f facts) []sighting {
		r, _ := cluster.First(f.reports, func(r cluster.Report) bool { return cause(&r) != "" })
		return because(cause(&r), r.Name)
	}
}

func (f facts) missingDependencies() (all []sighting) {
	for _, n := range f.Nodes {
		for _, g := range because(n.Unavailable, n.Name) {
			if n.Health == "denied" { // it may be the cause
				g.before = CodeLoginRejected
			}
			all = append(all, g)
		}
	}
	return all
}

func (n Node) whyTooOld() string {
	runs, _ := cluster.ParseVersion(n.Etcd)
	return failure.Text(runs.TooOld())
}

func (f facts) clones() []sighting {
	nodes := slice.Where(f.Nodes, func(n Node) bool { return n.CloneOf != "" })
	return slices.Concat(slice.Map(nodes, func(n Node) []sighting { return because("the original is the member at "+n.CloneOf, f.Label(n)) })...)
}

func (f facts) impairments() (all []sighting) {
	for _, n := range f.Nodes {
		addsNothing := n.isUnhealthyVoter() && !n.isHampered() // an earlier finding names it
		if n.Ails != "" && !addsNothing {
			all = append(all, sighting{nodes: []string{n.Name}, details: []string{n.DescribeAilment()}, saysWho: true})
		}
	}
	for _, b := range f.BlockedPorts { // no voter is worse than another, as with two
		if !f.some(func(n Node) bool { return f.explainsBadLink(b, n) }) {
			all = append(all, because(b.String(), b.Node)...)
		}
	}
	return all
}

// ailOnly tests that each of a finding's nodes has one of the ailments.
func ailOnly(kinds ...string) func(Status, Finding) bool {
	return func(s Status, f Finding) bool {
		hasOther := func(n Node) bool { return slices.Contains(f.Nodes, n.Name) && !slices.Contains(kinds, n.Ailment) }
		return len(f.Nodes) > 0 && !s.some(hasOther)
	}
}

func (f facts) unstartable() []sighting {
	nodes := slice.Where(f.Nodes, func(n Node) bool { return n.CannotStart })
	return slice.Map(nodes, func(n Node) sighting { return sighting{nodes: []string{n.Name}, details: n.Notices} })
}

// auth is AuthPending, with --etcd-enable-auth, until an agent has seen whether authentication is on.
func (f facts) auth() cluster.Auth {
	for _, a := range []cluster.Auth{cluster.AuthOff, cluster.AuthOn, cluster.AuthPending} {
		says := func(r cluster.Report) bool {
			return r.Auth == a && (a == cluster.AuthPending || r.Disk.Epoch() >= f.Epoch)
		}
		if slices.ContainsFunc(f.reports, says) {
			return a
		}
	}
	return ""
}

// NoteDistrusted sets Distrusted, and adds its finding.
func (s *Status) NoteDistrusted(nodes []string) {
	details := slice.Map(nodes, func(nodeAndError string) string { return "TLS prevents this agent from reaching " + nodeAndError })
	if details != nil {
		s.Degrade(CodeTLSRejected, details...)
	}
	s.Distrusted = nodes
}
