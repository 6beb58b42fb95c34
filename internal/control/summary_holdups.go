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

// withHoldup adds to the reason of a cluster that lacks voters why it does not get them.
func (s Status) withHoldup(code Code, reason string) string {
	if code != CodeTooFewVoters && code != CodeVotersUnhealthy {
		return reason
	}
	for _, n := range s.Nodes {
		if n.IsSlowLearner() {
			reason += "; the learner " + n.Name + " is slow"
		}
		if n.IsSlowLearner() && n.Fsync >= plan.SlowFsync {
			reason += ": an fsync takes " + n.Fsync.Round(time.Millisecond).String()
		}
		if n.Role == "leader" && n.StoreFails {
			reason += "; no member is added or replaced while the store fails"
		}
	}
	return reason
}

// memberLacksStore names a member that cannot use the store, or returns "". It takes no backups and
// cannot veto a recovery, and a rolling restart may wait for it.
func (s Status) memberLacksStore() string {
	for _, n := range s.Nodes {
		if n.StoreFails && n.MemberID != 0 {
			return "a member's requests to the store fail (reported by " + n.Name + ")"
		}
	}
	return ""
}
