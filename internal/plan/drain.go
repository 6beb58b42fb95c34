package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Drain is how far the keeper is with the removal of a voter that serves.
type Drain struct {
	// Since is when one was planned: from then on nobody restarts.
	Since time.Time `json:"since,omitzero"`
	// ID is whose etcd was asked to stop, and At when; 0: nobody's yet.
	ID  cluster.MemberID `json:"id,omitempty"`
	At  time.Time        `json:"at,omitzero"`
	Why Code             `json:"why,omitempty"` // it is removed
}

const (
	// drainLimit is how long an etcd has to send its clients elsewhere, before its
	// member is removed all the same.
	drainLimit = 20 * time.Second

	// othersLimit is how long a removal waits for the others. Most have a moment's
	// trouble: one that has just been promoted, or restarts, or is led by another since now.
	othersLimit = 15 * time.Second

	// heardAfter is when everybody who may restart has heard that a removal is planned, and
	// who has begun to before has said so.
	heardAfter = turnAfter

	// planLimit is for how long a plan counts: a moment longer, for the removal.
	planLimit = othersLimit + 5*time.Second
)

// part removes a voter. What its clients have under way would be cut, as no stop cuts
// it: one that serves ends its etcd first. Until it is removed its vote counts and is
// missing, so that all others must be well; those that are not for long come first, and
// clients second.
func (s standing) part(o Observation, reason Code, detail []any) Decision {
	r, _ := o.reportOf(s.Member)
	well := s.healthy || r.Etcd.Healthy && r.Etcd.MemberID == s.ID
	serves := well && r.Etcd.Running && !r.Etcd.Foreign && len(o.alarms(cluster.Corrupt)) == 0 // with an alarm etcd serves nobody
	late := o.Drain.ID == s.ID && within(o.Now.Sub(o.Drain.At), 2*drainLimit)
	switch {
	case !serves || late || len(cluster.Voters(o.electorate())) <= 2:
	case o.othersStay(s.ID):
		return do(VerbKeep, reason, detail, DrainMember{s.ID, s.Label(), reason}).at("drain_requested")
	case !o.partsSoon():
		return do(VerbKeep, reason, detail, PlanRemoval{Name: s.Label()}).at("drain_planned")
	case within(o.Now.Sub(o.Drain.Since), othersLimit):
		return do(VerbDrain, reason, detail).at("drain_planned") // and nobody comes meanwhile
	}
	return do(VerbKeep, reason, detail, o.remove(s.Member))
}

// partsSoon says that this keeper has planned a removal not long ago.
func (o Observation) partsSoon() bool {
	return o.IsKeeper() && within(o.Now.Sub(o.Drain.Since), planLimit)
}

// asksLong says that this keeper has asked a voter to stop, so long ago that everybody has
// heard of it (Drains), and that it has not removed it yet: whoever that holds back from a
// restart still waits when the time to stop is over, and the voter may stop beside him.
func (o Observation) asksLong() bool {
	asked := o.Now.Sub(o.Drain.At)
	return o.IsKeeper() && asked >= heardAfter && asked < 2*drainLimit && listed(o.Members.Value(), o.Drain.ID)
}

// Parting says that the keeper has planned a removal, or has one under way: nobody restarts.
func Parting(o Observation) bool {
	k, _, _ := o.keeper()
	return o.partsSoon() || o.asksLong() || k.Parting
}

// allHeard says that whoever has a reason to restart waits, since it has heard of the
// removal. Who is asked to stop for one hears so from the keeper.
func (o Observation) allHeard() bool {
	return Parting(o) && o.Now.Sub(o.Drain.Since) >= heardAfter
}

// drain ends what part has begun, before anything else is done: a voter that has
// stopped for it is not left so.
func drain(o Observation, h house) (Decision, bool) {
	s, asked := h.find(func(s standing) bool { return s.ID == Drains(o) })
	r, _ := o.reportOf(s.Member)
	switch {
	case !asked:
		return Decision{}, false
	case r.Etcd.Running && len(o.alarms(cluster.Corrupt)) == 0:
		return do(VerbDrain, "drain_in_progress", []any{s.Label()}), true
	case !h.mayGo(s):
		return do(VerbDrain, "drained_risks_quorum", []any{s.Label()}), true
	}
	return do(VerbKeep, o.Drain.Why, nil, o.remove(s.Member)), true
}

// Drains is the voter that the keeper has asked to stop, until it is removed. A keeper
// that is held up asks for nothing, nor does one that rests.
func Drains(o Observation) cluster.MemberID {
	lock := o.Ledger.Lock
	k, _, _ := o.keeper()
	switch {
	case lock.Unknown() || lock.Value().Held(o.Now):
		return 0
	case o.IsKeeper() && within(o.Now.Sub(o.Drain.At), drainLimit) && listed(o.Members.Value(), o.Drain.ID):
		return o.Drain.ID
	case !o.IsKeeper() && k.Age <= turnAge && k.Etcd.ClusterID == o.Disk.ClusterID:
		return k.Drains
	}
	return 0
}

// drained says that it is our own.
func (o Observation) drained() bool { id := Drains(o); return id != 0 && id == o.Disk.MemberID }

// othersStay says that a quorum bears the stop of one voter: all others are well, as
// their own agents say, and none restarts: it has no reason to, or waits. Who gets one now
// waits (takeTurn) until it has heard of the drain.
func (o Observation) othersStay(but cluster.MemberID) bool {
	voters, wait := cluster.Voters(o.electorate()), o.allHeard()
	return len(voters) > 2 && len(o.lateDuringStop(but)) == 0 && !slices.ContainsFunc(voters, func(m cluster.Member) bool {
		r, _ := o.reportOf(m)
		switch m.ID {
		case but:
			return false
		case o.Etcd.Value().MemberID:
			return o.Process.Stale.Why != "" && !wait
		}
		return unsettled(o, m) != "" || r.Stale.Why != "" && !wait
	})
}
