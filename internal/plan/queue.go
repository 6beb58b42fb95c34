package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Voters restart in name order, and the leader last. A voter that must wait for a slow one would
// keep that one waiting behind it, although a restart may cure it. So it yields its place.
//
// A voter that yields does not restart. When it stops yielding, it announces its restart anew, so
// the argument of takeTurn holds.

// Queue is this node's place among the planned restarts. The zero Queue has never yielded.
type Queue struct {
	yields  bool
	resumed time.Time // when it last stopped yielding
}

// After returns the place after one more observation.
func (q Queue) After(o Observation) Queue {
	yields := yieldsRestart(o)
	if q.yields && !yields {
		q.resumed = o.Now
	}
	q.yields = yields
	return q
}

// Announce returns the planned restart as this node must act on it and report it.
func (q Queue) Announce(s cluster.Stale) cluster.Stale {
	if s.Why == "" {
		return s
	}
	if s.Yields = q.yields; q.resumed.After(s.Since) {
		s.Since = q.resumed
	}
	return s
}

// yieldsRestart reports that our restart waits for a late voter that has a restart to do itself.
func yieldsRestart(o Observation) bool {
	if o.renews() {
		return false
	}
	return slices.ContainsFunc(o.lateDuringStop(o.Etcd.Value().MemberID), func(m cluster.Member) bool {
		r, _ := o.reportOf(m)
		return r.Stale.Why != ""
	})
}

// RollOrder returns the voters' names in the order in which they would restart now.
func RollOrder(o Observation) (names []string) {
	yields := func(m cluster.Member) bool { return len(o.lateDuringStop(m.ID)) > 0 }
	leader := o.Etcd.Value().MemberID
	voters := cluster.Voters(o.Members.Value())
	slices.SortFunc(voters, func(a, b cluster.Member) int {
		return cmp.Or(compareBools(yields(a), yields(b)), compareBools(a.ID == leader, b.ID == leader), cmp.Compare(a.Label(), b.Label()))
	})
	for _, m := range voters {
		names = append(names, m.Label())
	}
	return names
}
