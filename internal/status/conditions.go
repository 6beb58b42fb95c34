package status

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// facts are what the entries' conditions read.
type facts struct {
	*Status
	reports []cluster.Report
	leader  cluster.Report // of the leader's agent, if led
	led     bool
	store   []sighting // that the store fails the whole cluster
	late    string     // why the second store is not current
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
	return func(f facts) (all []sighting) {
		for _, n := range f.Nodes {
			all = append(all, because(cause(n), n.Name)...)
		}
		return all
	}
}

// firstReported is like onNodes, for a fault of the cluster that any agent may notice.
func firstReported(cause func(*cluster.Report) string) func(facts) []sighting {
	return func(f facts) []sighting {
		for i := range f.reports {
			if r := &f.reports[i]; cause(r) != "" {
				return because(cause(r), r.Name)
			}
		}
		return nil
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
	if err := runs.TooOld(); err != nil {
		return err.Error()
	}
	return ""
}

func (f facts) clones() (all []sighting) {
	for _, n := range f.Nodes {
		if n.CloneOf != "" {
			all = append(all, because("the original is the member at "+n.CloneOf, f.Label(n))...)
		}
	}
	return all
}

func (f facts) impairments() (all []sighting) {
	for _, n := range f.Nodes {
		addsNothing := n.isUnhealthyVoter() && n.Ailment != plan.SlowDisk && n.Ailment != plan.BadLink // an earlier finding names it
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

func (f facts) unstartable() (all []sighting) {
	for _, n := range f.Nodes {
		if n.CannotStart {
			all = append(all, sighting{nodes: []string{n.Name}, details: n.Notices})
		}
	}
	return all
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
	var details []string
	for _, nodeAndError := range nodes {
		details = append(details, "TLS prevents this agent from reaching "+nodeAndError)
	}
	if details != nil {
		s.Degrade(CodeTLSRejected, details...)
	}
	s.Distrusted = nodes
}
