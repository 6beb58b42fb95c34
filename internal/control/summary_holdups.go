package control

import (
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// This file names what holds up a replacement or a rolling restart, if waiting does not help.

// storeFailsAfter is how long the ledger must have failed a node, before status says so.
const storeFailsAfter = 30 * time.Second

// IsSlowLearner reports that the node is a learner that the quorum should not depend on.
func (n Node) IsSlowLearner() bool {
	return n.Role == "learner" && (n.Slow || n.Fsync >= plan.SlowFsync)
}

// holdups say why a cluster that lacks voters does not get them.
func (s Status) holdups() (all []string) {
	for _, n := range s.Nodes {
		switch {
		case n.IsSlowLearner() && n.Fsync >= plan.SlowFsync:
			all = append(all, "the learner "+n.Name+" is slow: an fsync takes "+n.Fsync.Round(time.Millisecond).String())
		case n.IsSlowLearner():
			all = append(all, "the learner "+n.Name+" is slow")
		case n.Role == "leader" && n.StoreFails:
			all = append(all, "no member is added or replaced while the store fails")
		}
	}
	return all
}

// membersLackStore names the members that cannot use the store. They take no backups and
// cannot veto a recovery, and a rolling restart may wait for them.
func (s Status) membersLackStore() sighting {
	names := s.names(func(n Node) bool { return n.StoreFails && n.MemberID != 0 })
	if names == nil || s.Store != "" { // that says more
		return sighting{}
	}
	return seen(CodeStoreFailing, "a member's requests to the store fail (reported by "+names[0]+")").on(names...).saying(memberLacksStore)
}
