package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// A machine that is missing from a list counts as lost only to the group that it belonged to. Any
// other group lacks it too, also while it is only switched off.

// CodeOtherGroup is the reason of a node that finds a cluster in the store, and nothing that links it to this group.
const CodeOtherGroup Code = "members_of_other_group"

// inMembersGroup reports that this node's discovery provider speaks for the last members: it has
// their site, or a node has the epoch's data.
func inMembersGroup(o Observation, answers []cluster.Report) bool {
	return o.View.Value().Site.Is(listOrRecord(o).Site) ||
		slices.ContainsFunc(answers, func(r cluster.Report) bool { return holdsLog(o, r.Disk) })
}

// ofOtherGroup reports that a recovery waits only for members that this group has never listed.
func ofOtherGroup(o Observation) bool {
	t := o.lastMembers()
	unlisted := t.any(func(m lastMember) bool { return m.unlisted && !m.givenUp })
	expected := t.any(func(m lastMember) bool { return !m.unlisted && !m.lost() })
	return unlisted && !expected && !o.Ledger.Checkpoint.Unknown()
}

// siteToStore returns the site for the stored member list, which keeps it while discovery fails.
func siteToStore(o Observation) cluster.Site {
	return cmp.Or(o.View.Value().Site, listOrRecord(o).Site)
}

// inMembersNamespace reports that the members last ran in this node's Kubernetes namespace.
func (o Observation) inMembersNamespace() bool {
	here := o.View.Value().Site
	return here.IsNamespace() && here == o.Ledger.Checkpoint.Value().Site
}

// inAnotherNamespace reports that the members last ran in another Kubernetes cluster or namespace.
func (o Observation) inAnotherNamespace() bool {
	here, theirs := o.View.Value().Site, o.Ledger.Checkpoint.Value().Site
	return here.IsNamespace() && theirs.IsNamespace() && here != theirs
}
