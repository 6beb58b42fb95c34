package status

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// noteRanges adds what can be restored, and the gaps, from one agent's listing of the store.
func (s *Status) noteRanges(reports []cluster.Report, leader cluster.Report) {
	if !leader.Keeper && s.BackupOnly { // each agent then lists the store itself
		leader = reports[0]
	}
	for _, r := range reports {
		if leader.Care.Store != "" && !r.Keeper && r.Restorable != nil { // it stands in
			leader = r
		}
	}
	s.Restorable, s.LogSince = leader.Restorable, leader.LogSince
	s.Gaps = slices.Clone(leader.Gaps)
	for i, g := range s.Gaps {
		s.Gaps[i].Detail = g.String()
	}
}

// LogReach is the time since LogSince in whole seconds, rounded down. It is 0 without one.
func (s Status) LogReach() time.Duration {
	if s.LogSince.IsZero() {
		return 0
	}
	return max(0, s.At.Sub(s.LogSince)).Truncate(time.Second)
}
