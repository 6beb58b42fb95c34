package status

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// Turn is how far a member is with an open roll.
type Turn string

// The turns.
const (
	TurnWaits    Turn = "waits"
	TurnRestarts Turn = "restarts"
	TurnDone     Turn = "done"
	TurnFailed   Turn = "failed"
)

// newestRoll is the newest entry that anybody knows, while it says something: an
// open roll, or one that has failed.
func newestRoll(reports []cluster.Report) (newest *cluster.Roll) {
	for _, r := range reports {
		if r.Roll != nil && (newest == nil || r.Roll.Number > newest.Number) {
			newest = r.Roll
		}
	}
	if newest == nil || !newest.Open() && newest.State != cluster.RollFailed {
		return nil
	}
	return newest
}

// markTurns notes at each member how far it is.
func markTurns(s *Status, reports []cluster.Report) {
	if s.Roll == nil || !s.Roll.Open() {
		return
	}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		at := slices.IndexFunc(reports, func(r cluster.Report) bool { return r.Agent == n.Agent })
		if n.MemberID == 0 || at < 0 {
			continue
		}
		n.Turn = turnOf(*s.Roll, reports[at])
	}
}

func turnOf(r cluster.Roll, x cluster.Report) Turn {
	switch {
	case x.RollFailed != nil && x.RollFailed.Number == r.Number:
		return TurnFailed
	case x.Restarting, !x.Etcd.Healthy && (!x.Etcd.Running || x.Rolled >= r.Number): // any other etcd is only slow
		return TurnRestarts
	case plan.HasRolled(r, x) && !plan.Preparing(r):
		return TurnDone
	}
	return TurnWaits
}
