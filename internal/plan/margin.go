package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// A healthy voter is alive, but may be slow. The others hide that from clients for as long as they
// are a quorum by themselves. So a step that could wait must leave a quorum of prompt voters.
//
// Steps that repair a fault do not ask here: removing a dead, corrupt or terminating member, freeing
// space under NOSPACE, and restarting an etcd that accepts no new connections.
//
// queue.go and blocking.go end these waits for a member that stays slow.

const (
	// SlowFsync is etcd's election timeout. A disk that takes as long is slow, even if all do.
	SlowFsync = time.Second
	// measureLimit is how long a promotion waits for a test fsync. One that hangs is reported sooner.
	measureLimit = 6 * time.Second
	// compareLimit is that wait beside a slow voter. A starved learner passes a few probes by chance.
	compareLimit = 20 * time.Second
)

// isLate reports that requests could time out if the quorum needed this member.
func (o Observation) isLate(m cluster.Member) bool {
	r, _ := o.reportOf(m)
	if m.ID == o.Etcd.Value().MemberID {
		r = cluster.Report{Etcd: o.Etcd.Value(), Care: o.Care.Own}
	}
	return r.IsSlow() || r.Care.Stuck || r.Stall != ""
}

// slowNeeded returns the slow ones among these voters, if the rest are fewer than quorum.
func slowNeeded(voters []cluster.Member, quorum int, isSlow func(cluster.Member) bool) (slow []cluster.Member) {
	for _, m := range voters {
		if isSlow(m) {
			slow = append(slow, m)
		}
	}
	if len(voters)-len(slow) >= quorum {
		return nil
	}
	return slow
}

// joinLabels lists the members for a sentence.
func joinLabels(members []cluster.Member) string {
	var labels []string
	for _, m := range members {
		labels = append(labels, m.Label())
	}
	return join2(labels)
}

func withoutMember(members []cluster.Member, id cluster.MemberID) []cluster.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return m.ID == id })
}

// lateDuringStop returns the late voters that the quorum would need while this one is stopped. A voter
// whose link to the leader is down is late too: it may get heartbeats, but no entries.
func (o Observation) lateDuringStop(id cluster.MemberID) []cluster.Member {
	voters, p := cluster.Voters(o.electorate()), measure(o)
	return slowNeeded(withoutMember(voters, id), cluster.Quorum(len(voters)), func(m cluster.Member) bool {
		return o.isLate(m) || between(p.of(m.ID), p.of(o.Etcd.Value().Leader)).down
	})
}

// worseDuringStop is lateDuringStop for a step that is not worth any slowdown. It also counts the
// voters whose disks or links are clearly worse than this one's.
func (o Observation) worseDuringStop(id cluster.MemberID) []cluster.Member {
	voters, p := cluster.Voters(o.electorate()), measure(o)
	return slowNeeded(withoutMember(voters, id), cluster.Quorum(len(voters)), func(m cluster.Member) bool {
		return o.isLate(m) || p.handicap(p.of(m.ID), p.of(id)).kind != ""
	})
}

// lateAfterRemoval returns the late voters that the quorum would need without this one. A voter that
// is down or late itself adds nothing to a prompt quorum, so it can always go.
func (s standing) lateAfterRemoval(o Observation, h house) []cluster.Member {
	if !s.healthy || o.isLate(s.Member) {
		return nil
	}
	return slowNeeded(withoutMember(h.healthyVoters(), s.ID), cluster.Quorum(len(h.voters)-1), o.isLate)
}

// lateAfterPromotion returns the late members that the quorum would need with this learner's vote,
// unless it needs some already. A learner may catch up before its agent can call its disk slow, so
// one slow fsync counts.
func (s standing) lateAfterPromotion(o Observation, h house) []cluster.Member {
	r, _ := o.reportOf(s.Member)
	if o.isLate(s.Member) || r.Care.Fsync >= SlowFsync || s.isAsSlow(o) {
		return s.neededIfLate(o, h)
	}
	return nil
}

// neededIfLate is lateAfterPromotion for a learner that is late.
func (s standing) neededIfLate(o Observation, h house) []cluster.Member {
	if len(slowNeeded(h.healthyVoters(), cluster.Quorum(len(h.voters)), o.isLate)) > 0 {
		return nil
	}
	return slowNeeded(append(h.healthyVoters(), s.Member), cluster.Quorum(len(h.voters)+1), func(m cluster.Member) bool {
		return m.ID == s.ID || o.isLate(m)
	})
}

// isUnmeasured reports that the quorum would need this learner, and that its first test fsync is still
// under way. A voter whose fsyncs outlast the election timeout would cost the leader its quorum.
// Beside a slow voter the learner is measured for all of compareLimit, to compare the two.
func (s standing) isUnmeasured(o Observation, h house) bool {
	r, responds := o.reportOf(s.Member)
	awaited := responds && (r.Care.Fsync == 0 || len(slowPaces(o)) > 0) && s.probe.Blocking < measuredFor(o)
	return awaited && len(s.neededIfLate(o, h)) > 0
}

// measuredFor is the longest that a promotion waits for measurements.
func measuredFor(o Observation) time.Duration {
	if len(slowPaces(o)) > 0 {
		return compareLimit
	}
	return measureLimit
}

// confirmedAge is the age of the member list that a restart relies on. A slow follower's own list is
// always old, but a prompt leader's agent confirms it with each report.
func confirmedAge(o Observation) time.Duration {
	k, _, _ := o.keeper()
	if !o.leads() && !k.Etcd.Slow && sameMembers(k.Members, o.Members.Value()) {
		return 0
	}
	return o.MembersAge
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
func awaitPromptQuorum(change string, s standing, late []cluster.Member) Decision {
	return do(VerbKeep, "change_voter_slow", []any{change, " ", s.Label(), " waits for ", joinLabels(late)})
}
