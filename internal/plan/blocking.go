package plan

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// The waits of margin.go assume that slowness passes. This file ends them when it does not: a member
// that has blocked a change for long makes way for a better machine. Without one the wait goes on,
// and status names the member.

const (
	// leastBlocking is how long a voter may block restarts, however short --dead-after is.
	leastBlocking = 2 * time.Minute
	// leaderBlocking is how long a restart waits for a late leader, before leadership moves.
	leaderBlocking = 30 * time.Second
	// setbackCounts is how long a machine that did not work out comes after the others. Each further
	// attempt would leave another quarantined database on its disk.
	setbackCounts = 24 * time.Hour
)

// LeaderLate is the reason for a transfer away from a leader that blocks restarts.
const LeaderLate Code = "leader_late"

// blocks reports that a change waits for this member, through its own fault. Listen measures for how long.
// Behind a late leader every member answers late, so that says nothing about a voter.
func (s standing) blocks(o Observation, h house) bool {
	if s.Learner {
		mayVote := s.caughtUp(o) && len(s.lateAfterPromotion(o, h)) == 0 && !s.isUnmeasured(o, h)
		return s.Started() && !mayVote
	}
	r, _ := o.reportOf(s.Member)
	roll := o.Ledger.Roll.Value()
	cannotRestart := roll.Open() && !HasRolled(roll, r) && (isFull(r) || s.isStoreless(o))
	_, blocksOthers := s.longestBlocked(o, h)
	return cannotRestart || blocksOthers && !o.isLate(cluster.Member{ID: o.Etcd.Value().MemberID})
}

// longestBlocked returns the age of the oldest planned restart that waits for this voter.
func (s standing) longestBlocked(o Observation, h house) (age time.Duration, found bool) {
	for _, v := range h.voters {
		r, _ := o.reportOf(v.Member)
		if v.ID == o.Etcd.Value().MemberID {
			r.At, r.Stale = o.Now, o.Process.Stale
		}
		if r.Stale.Why != "" && listed(o.lateDuringStop(v.ID), s.ID) {
			age, found = max(age, r.At.Sub(r.Stale.Since)), true
		}
	}
	return age, found
}

// makesWay reports that a learner has blocked for --learner-patience, and keeps a better machine out.
func (s standing) makesWay(o Observation, h house) bool {
	if s.probe.Blocking < max(o.Settings.LearnerPatience, 2*measuredFor(o)) {
		return false
	}
	h.learners = nil
	next, _ := admit(o, h)
	_, isBetter := betterJoiner(o, h)
	return isBetter && len(next.Steps) > 0
}

// isDisplaced reports that a voter has blocked restarts for --dead-after, and that a better machine
// is there. It then departs like any other voter: it is removed once its replacement votes.
func (s standing) isDisplaced(o Observation, h house) bool {
	if s.probe.Blocking < max(o.Settings.DeadAfter, leastBlocking) || o.groupChooses() {
		return false
	}
	if len(h.voters) != o.Size() {
		return len(h.voters) == o.Size()+1
	}
	j, isBetter := betterJoiner(o, h)
	return len(h.learners) > 0 || isBetter && j.Join != cluster.JoinAdd
}

// betterJoiner returns the joining node that would be added next, and whether nothing speaks against it.
func betterJoiner(o Observation, h house) (j cluster.Report, isBetter bool) {
	waiting := joiners(o, h)
	if len(waiting) == 0 {
		return j, false
	}
	j, _, _ = o.readiest(waiting)
	return j, o.Setbacks.last(j).IsZero() && !j.IsSlow()
}

// unblockRestarts moves leadership from a late leader for which a restart waits to a prompt voter.
func unblockRestarts(o Observation, h house) (Decision, bool) {
	self, _ := h.find(func(s standing) bool { return s.ID == o.Etcd.Value().MemberID })
	waited, _ := self.longestBlocked(o, h)
	to, found := successor(o, h)
	if !found || waited < leaderBlocking || within(o.Now.Sub(o.Care.Unburdened), burdened) || to.leadsPoorly(o) {
		return Decision{}, false
	}
	return do(VerbKeep, LeaderLate, nil, TransferLeadership{To: to.ID, Name: to.Label()}), true
}

// Setbacks has, for each machine that did not work out as a member, when it last was one: a learner
// that did not get to vote, or a late voter. Joining nodes with none go first. A machine gets a new
// chance when it reports another launch.
type Setbacks map[string]time.Time

func setbackKey(r cluster.Report) string {
	return r.PeerURL + " " + r.Launched.UTC().Format(time.RFC3339)
}

func (s Setbacks) last(r cluster.Report) time.Time { return s[setbackKey(r)] }

// After returns the setbacks after one more observation.
func (s Setbacks) After(o Observation) Setbacks {
	next := Setbacks{}
	maps.Copy(next, s)
	maps.DeleteFunc(next, func(_ string, at time.Time) bool { return !within(o.Now.Sub(at), setbackCounts) })
	members := o.electorate()
	for _, r := range o.Reports {
		i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.Listens(r.PeerURL) })
		switch {
		case i < 0:
		case members[i].Learner || o.isLate(members[i]) || isFull(r):
			next[setbackKey(r)] = o.Now
		case r.Etcd.Healthy:
			delete(next, setbackKey(r))
		}
	}
	return next
}
