package ship

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// A backlog makes every member ship, and on a shared slow link they take each other's bandwidth.
// An upload of at least raceBytes that takes at least raceTime counts as limited by bandwidth.
const (
	raceBytes = 64 << 10
	raceTime  = time.Second
)

// lostRace is a slow upload of a segment that another member stored first. The zero value is none.
type lostRace struct {
	allowed time.Duration  // for each further segment of the winner
	end     cluster.LogEnd // of the stored log
	since   time.Time      // when end last moved
}

func (s *Shipper) noteLostRace(size int, took time.Duration) {
	if size >= raceBytes && took >= raceTime {
		s.race = lostRace{allowed: patience + 2*took, end: s.end, since: time.Now()}
	}
}

// yields reports that this member leaves the backlog to the one that won a race. That ends with
// the backlog, when no other member ships, or when the stored log stops growing.
func (s *Shipper) yields(nodes []node) bool {
	r := &s.race
	if r.allowed == 0 {
		return false
	}
	if r.end.Before(s.end) {
		r.end, r.since = s.end, s.at
	}
	if !anyShips(nodes) || s.overdue() < patience || s.at.Sub(r.since) >= r.allowed {
		*r = lostRace{}
	}
	return r.allowed > 0
}
