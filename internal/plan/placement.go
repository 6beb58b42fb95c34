package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// LeaderMisplaced is the reason of a leadership transfer to a preferred zone or region.
const LeaderMisplaced Code = "leader_misplaced"

// LeaderAdopted is the reason of a leadership transfer away from an etcd that quorate did not start.
// Its owner is about to stop it, and etcd's own transfer would then drop requests.
const LeaderAdopted Code = "leader_adopted"

const (
	// placeAfter is how long a better leader must have been available. A member that has just
	// transferred leadership away in order to stop is gone by then.
	placeAfter = 10 * time.Second
	// placeEvery is the least time between two attempts, by any leaders. From the third attempt
	// in a row it doubles, up to placeAtLatest. A row ends after placeForgotten without one.
	placeEvery     = 45 * time.Second
	placeAtLatest  = 12 * time.Minute
	placeForgotten = 30 * time.Minute
	// placeAfterSlow is how long leadership stays where a slow disk or a bad link has sent it.
	// The fault may show only under a leader's load.
	placeAfterSlow = 5 * time.Minute
	// placeWithout is how long a voter must have been unhealthy before leadership moves without it.
	placeWithout = 20 * time.Second
	// levelEntries is how far two applied indexes may differ and count as equal. They are not
	// read at one moment, and a transfer first sends its target the missing entries.
	levelEntries = 1000
)

// place transfers leadership to a voter in a preferred zone or region, or away from an adopted etcd.
// It is never urgent, so it is the last rule, and does not run during a roll.
func place(o Observation, h house) (Decision, bool) {
	to, _ := successor(o, h)
	moves, adopted := to.betterPlaced(o, h), false
	if !moves {
		to, adopted = fittest(o, h, relievers(o, h))
	}
	r, _ := o.reportOf(to.Member)
	switch {
	case sinceOrZero(o.Now, o.Care.Misplaced) < placeAfter || !moves && !adopted:
		return Decision{}, false
	case within(o.Now.Sub(o.Care.Placed.At), placePause(o.Care.Placed)) || within(o.Now.Sub(o.Care.Unburdened), placeAfterSlow):
		return Decision{}, false
	case within(o.Care.Relief.At.Sub(o.Care.Placed.At), burdened) && within(o.Now.Sub(o.Care.Placed.At), setbackCounts): // it was undone at once
		return Decision{}, false
	case !undisturbed(o, h):
		return Decision{}, false
	case !slices.Equal(r.Care.LeaderZones, o.Settings.LeaderZones): // it might send leadership back
		return do(VerbKeep, "leader_zones_differ", []any{to.Label()}), true
	case adopted:
		return do(VerbKeep, LeaderAdopted, nil, TransferLeadership{To: to.ID, Name: to.Label()}), true
	}
	return do(VerbKeep, LeaderMisplaced, []any{to.Label(), " is in ", cmp.Or(to.zone(o), to.machine.Region)}, TransferLeadership{To: to.ID, Name: to.Label()}), true
}

// Misplaced reports that this node leads, and that a voter in a better place, or one of its relievers, could.
// The agent keeps in Care.Misplaced since when that has been so.
func Misplaced(o Observation) bool {
	if !o.IsKeeper() {
		return false
	}
	h := survey(o)
	return len(relievers(o, h)) > 0 || slices.ContainsFunc(h.voters, func(s standing) bool { return s.betterPlaced(o, h) })
}

// relievers returns the voters that can take over from a leader that quorate did not start: their
// agents have started them, and no other rule would send leadership back.
func relievers(o Observation, h house) (all []standing) {
	if !o.Process.Foreign {
		return nil
	}
	for _, s := range h.voters {
		if r, _ := o.reportOf(s.Member); r.Etcd.Running && !r.Etcd.Foreign && s.keepsLead(o) && comparePlaces(o, h, s.ID, o.Etcd.Value().MemberID) <= 0 {
			all = append(all, s)
		}
	}
	return all
}

// NextPlacement is the record of an attempt that is made now.
func NextPlacement(last cluster.Placement, now time.Time) cluster.Placement {
	if !within(now.Sub(last.At), placeForgotten) {
		last.InARow = 0
	}
	return cluster.Placement{At: now, InARow: last.InARow + 1}
}

func placePause(last cluster.Placement) time.Duration {
	return min(placeEvery<<min(max(last.InARow-2, 0), 8), placeAtLatest)
}

// betterPlaced says that the voter's place is preferred to the leader's, and that it would stay the leader.
func (s standing) betterPlaced(o Observation, h house) bool {
	self, _ := h.find(func(s standing) bool { return s.ID == o.Etcd.Value().MemberID })
	return s.keepsLead(o) && s.placeRank(o, h) < self.placeRank(o, h)
}

// keepsLead says that only a better place would take leadership away from the voter. Without
// discovery, the regions are unknown.
func (s standing) keepsLead(o Observation) bool {
	return o.View.Known() && s.healthy && !s.leadsPoorly(o) && !s.uneasy
}

// undisturbed says that no member is joining, leaving, restarting or being defragmented, and
// that every voter that serves clients has an agent to hold their requests.
func undisturbed(o Observation, h house) bool {
	if len(h.learners) > 0 || Drains(o) != 0 || Parting(o) || o.Care.Busy != "" || o.Process.Stale.Why != "" || len(o.alarms(cluster.NoSpace)) > 0 {
		return false
	}
	return !slices.ContainsFunc(h.voters, func(s standing) bool {
		r, _ := o.reportOf(s.Member)
		switch {
		case s.departing() || s.isToRestart(o) || r.Reconnecting:
			return true
		case s.ID == o.Etcd.Value().MemberID:
			return false
		case s.healthy:
			return unsettled(o, s.Member) != ""
		}
		return r.Etcd.Healthy || sinceOrZero(o.Now, s.probe.UnhealthySince) < placeWithout
	})
}

// placeRank orders the voters by place; lower is better. It is the position in --leader-zones.
// Without that flag, a region with more voters is better, provided that every voter's is known.
func (s standing) placeRank(o Observation, h house) int {
	if wanted := o.Settings.LeaderZones; len(wanted) > 0 {
		if i := slices.IndexFunc(wanted, func(p string) bool { return p == s.zone(o) || p == s.machine.Region }); i >= 0 {
			return i
		}
		return len(wanted)
	}
	rank := 0
	for _, v := range h.voters {
		switch v.machine.Region {
		case "":
			return 0
		case s.machine.Region:
			rank--
		}
	}
	return rank
}

// zone is the voter's own --zone, or else the discovery provider's.
func (s standing) zone(o Observation) string {
	if s.ID == o.Etcd.Value().MemberID {
		return cmp.Or(o.Self.Zone, s.machine.Zone)
	}
	r, _ := o.reportOf(s.Member)
	return cmp.Or(r.Zone, s.machine.Zone)
}

// comparePlaces is negative if a is in the better place.
func comparePlaces(o Observation, h house, a, b cluster.MemberID) int {
	rank := func(id cluster.MemberID) int {
		s, _ := h.find(func(s standing) bool { return s.ID == id })
		return s.placeRank(o, h)
	}
	return cmp.Compare(rank(a), rank(b))
}
