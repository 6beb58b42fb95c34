package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// enter gets an empty disk into the cluster that answers.
func (o Print) enter() Decision {
	h := o.house()
	own, has := o.entry()
	switch {
	case !has && o.Join == cluster.JoinPrepared:
		return wait("member_not_prepared", "the join strategy is prepared")
	case !has:
		return o.admit(h)
	case !published(own) && o.Mark == "":
		return wait("print_start_record_unread")
	case published(own) || o.Mark == MarkOther && o.Join != cluster.JoinPrepared:
		return o.renounce(h, own)
	}
	return o.begin(VerbJoin, "print_join", "existing", initialCluster(o.Members.Value(), own.ID, o.Name))
}

// published says that the member has once told its client URLs: it has run. A
// founder's entry has its name from the start.
func published(m cluster.Member) bool { return len(m.ClientURLs) > 0 }

// renounce takes the entry of a lost disk away: nobody may start under it.
func (o Print) renounce(h house, own cluster.Member) Decision {
	switch s, _ := h.find(func(s standing) bool { return s.ID == own.ID }); {
	case o.Vitals[own.ID] == VitalHealthy:
		return refuse("print_address_serving", own.Label())
	case o.Join == cluster.JoinPrepared:
		return refuse("print_old_member", own.Label())
	case !own.Learner && !h.mayGo(s):
		return wait("print_old_member_risks_quorum", own.Label())
	}
	return do(VerbJoin, "print_remove_old_member", []any{own.Label()}, RemoveMember{ID: own.ID, Name: own.Label()})
}

// admit lets this node in, by its join strategy.
func (o Print) admit(h house) Decision {
	n, most := len(o.Members.Value()), o.most()
	full := most > 0 && n >= most
	dead, anyDead := h.find(func(s standing) bool { return s.unfit })
	follower := slices.IndexFunc(h.learners, func(s standing) bool { return s.unfit })
	switch {
	case follower >= 0 && o.Join == cluster.JoinPrune:
		dead = h.learners[follower]
		return do(VerbJoin, "print_remove_dead", []any{dead.Label()}, RemoveMember{ID: dead.ID, Name: dead.Label()})
	case anyDead && (o.Join == cluster.JoinPrune || o.Join == cluster.JoinReplace && full && n <= most):
		if !h.mayGo(dead) {
			return wait("print_dead_risks_quorum", dead.Label())
		}
		return do(VerbJoin, "print_remove_dead", []any{dead.Label()}, RemoveMember{ID: dead.ID, Name: dead.Label()})
	case full:
		return wait("print_cluster_full", n, " members of ", most)
	case len(h.learners) > 0 && !o.AsVoter:
		return wait("other_learner_joining", h.learners[0].Label())
	case !h.mayAdd():
		return wait("print_voters_unhealthy", h.healthy, " of ", len(h.voters))
	}
	var add Step = AddLearner{o.Name, o.PeerURL, ""}
	if o.AsVoter {
		add = AddVoter{o.Name, o.PeerURL}
	}
	return do(VerbJoin, "print_add", nil, append(o.marking(), add)...)
}

// house is the membership as the guards count it: an entry that nobody has
// started yet is no healthy voter, and no dead one either.
func (o Print) house() house {
	var h house
	for _, m := range o.Members.Value() {
		s := standing{Member: m, healthy: o.Vitals[m.ID] == VitalHealthy, unfit: published(m) && o.Vitals[m.ID] == VitalSilent}
		if m.Learner {
			h.learners = append(h.learners, s)
			continue
		}
		h.voters = append(h.voters, s)
		if s.healthy {
			h.healthy++
		}
	}
	return h
}
