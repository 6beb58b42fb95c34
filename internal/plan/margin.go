package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// A healthy voter is alive, but may be slow. The others hide that from clients for as long as they
// are a quorum by themselves. So a step that could wait must leave a quorum of prompt voters.
//
// Steps that repair a fault do not ask here: removing a dead, corrupt or terminating member, freeing
// space under NOSPACE, and restarting an etcd that accepts no new connections.

// isLate reports that requests could time out if the quorum needed this member.
func (o Observation) isLate(m cluster.Member) bool {
	r, _ := o.reportOf(m)
	if m.ID == o.Etcd.Value().MemberID {
		r = cluster.Report{Etcd: o.Etcd.Value(), Care: o.Care.Own}
	}
	return r.IsSlow() || r.Care.Stuck || r.Stall != ""
}

// slowNeeded returns the slow ones among these voters, if the rest are fewer than quorum.
func slowNeeded(voters []cluster.Member, quorum int, isSlow func(cluster.Member) bool) (names []string) {
	for _, m := range voters {
		if isSlow(m) {
			names = append(names, m.Label())
		}
	}
	if len(voters)-len(names) >= quorum {
		return nil
	}
	return names
}

func withoutMember(members []cluster.Member, id cluster.MemberID) []cluster.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return m.ID == id })
}

// lateDuringStop returns the late voters that the quorum would need while this one is stopped. A voter
// whose link to the leader is down is late too: it may get heartbeats, but no entries.
func (o Observation) lateDuringStop(id cluster.MemberID) []string {
	voters, p := cluster.Voters(o.electorate()), measure(o)
	return slowNeeded(withoutMember(voters, id), cluster.Quorum(len(voters)), func(m cluster.Member) bool {
		return o.isLate(m) || between(p.of(m.ID), p.of(o.Etcd.Value().Leader)).down
	})
}

// worseDuringStop is lateDuringStop for a step that is not worth any slowdown. It also counts the
// voters whose disks or links are clearly worse than this one's.
func (o Observation) worseDuringStop(id cluster.MemberID) []string {
	voters, p := cluster.Voters(o.electorate()), measure(o)
	return slowNeeded(withoutMember(voters, id), cluster.Quorum(len(voters)), func(m cluster.Member) bool {
		return o.isLate(m) || p.handicap(p.of(m.ID), p.of(id)).kind != ""
	})
}

// lateAfterRemoval returns the late voters that the quorum would need without this one. A voter that
// is down or late itself adds nothing to a prompt quorum, so it can always go.
func (s standing) lateAfterRemoval(o Observation, h house) []string {
	if !s.healthy || o.isLate(s.Member) {
		return nil
	}
	return slowNeeded(withoutMember(h.healthyVoters(), s.ID), cluster.Quorum(len(h.voters)-1), o.isLate)
}

// lateAfterPromotion returns the late members that the quorum would need with this learner's vote,
// unless it needs some already.
func (s standing) lateAfterPromotion(o Observation, h house) []string {
	if len(slowNeeded(h.healthyVoters(), cluster.Quorum(len(h.voters)), o.isLate)) > 0 {
		return nil
	}
	return slowNeeded(append(h.healthyVoters(), s.Member), cluster.Quorum(len(h.voters)+1), o.isLate)
}

func (h house) healthyVoters() (members []cluster.Member) {
	for _, s := range h.voters {
		if s.healthy {
			members = append(members, s.Member)
		}
	}
	return members
}

// awaitPromptQuorum is the decision of a membership change that waits for these late members.
func awaitPromptQuorum(change string, s standing, late []string) Decision {
	return do(VerbKeep, "change_voter_slow", []any{change, " ", s.Label(), " waits for ", join2(late)})
}
