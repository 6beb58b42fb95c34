package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Leadership goes to a voter that makes a quorum commit clearly faster, as pace.go defines it.
// The leader's agent transfers it. If the leader's links reach no quorum, that agent hears too
// little to choose, and Raft cannot bring a successor up to date. A follower then calls an election.

const (
	// outdoneFor is how long a voter must have been better. Its links and the leader's are measured
	// at different moments, so for a second or two they differ whenever a third voter stops.
	outdoneFor = 5 * time.Second
	// electAfter is that time for the follower with the longest log. Each next one waits as long again.
	electAfter = 2 * time.Second
	// burdened is the least time between two transfers. A leader that is outdone within that time
	// shows that the transfer may not have helped.
	burdened = time.Minute
	// futileFor is how long no leader must have been slow, before a futile transfer is forgotten.
	futileFor = time.Hour
)

// The reasons for a transfer to a better voter.
const (
	LeaderSlow    Code = "leader_slow"
	LeaderBadLink Code = "leader_bad_link"
)

// ForceElection makes the local etcd start an election at once, which deposes the leader of that
// term. It is Raft's last step of a leadership transfer, and as safe as any election.
type ForceElection struct {
	Cluster      cluster.ClusterID
	Leader, Self cluster.MemberID
	Term         uint64
}

func (s ForceElection) String() string { return "ForceElection{}" }

// Outdone reports that this node should move leadership, if that lasts. The agent keeps in
// Care.Outdone since when that has been so in this term.
func Outdone(o Observation) bool {
	if o.IsKeeper() {
		return len(betterVoters(o, survey(o))) > 0
	}
	return len(electable(o)) > 0
}

// betterVoters returns the voters that would commit faster than the leader, and to which it can send its log.
func betterVoters(o Observation, h house) []standing {
	p := measure(o)
	self := p.of(o.Etcd.Value().MemberID)
	return slices.DeleteFunc(slices.Clone(h.voters), func(s standing) bool {
		return !p.commitsFaster(p.of(s.ID), self) || between(self, p.of(s.ID)).down
	})
}

// fasterLeader returns the fittest of the better voters, once there has been one for outdoneFor.
func fasterLeader(o Observation) (to standing, worse handicap, found bool) {
	if sinceOrZero(o.Now, o.Care.Outdone) < outdoneFor {
		return to, worse, false
	}
	p, h := measure(o), survey(o)
	to, found = fittest(o, h, betterVoters(o, h))
	return to, p.handicap(p.of(o.Etcd.Value().MemberID), p.of(to.ID)), found
}

// isFutile reports that a transfer has been tried against this handicap, and did not help. Leadership
// may return once, as by a crash or an operator's command. A cut link does not follow the leader's load.
func (worse handicap) isFutile(o Observation) bool {
	last, p := o.Care.Relief, measure(o)
	hasReturned := last.From == o.Etcd.Value().MemberID
	isSoon := o.Care.Outdone.After(last.At) && o.Care.Outdone.Sub(last.At) < burdened
	switch {
	case worse.isCut:
		return false
	case last.Futile:
		return within(o.Now.Sub(last.At), futileFor) && (hasReturned || last.From == 0)
	case hasReturned:
		return isSoon && last.Again
	}
	return isSoon && p.worst(p.of(last.From)).kind == ""
}

// NextRelief returns Care.Relief after this observation.
func NextRelief(o Observation) cluster.Relief {
	last := o.Care.Relief
	if _, worse, found := fasterLeader(o); !found || !worse.isFutile(o) {
		return last
	}
	if last.From != o.Etcd.Value().MemberID {
		last.From = 0
	}
	return cluster.Relief{At: o.Now, From: last.From, Futile: true}
}

// NewRelief is the record of a transfer that this member has just completed.
func NewRelief(last cluster.Relief, from cluster.MemberID, now time.Time) cluster.Relief {
	return cluster.Relief{At: now, From: from, Again: last.From == from && within(now.Sub(last.At), futileFor)}
}

// unburden is the leader's part of the rule. Everybody stays a member.
func unburden(o Observation, _ house) (Decision, bool) {
	isEarly := o.Now.Sub(o.Care.Outdone) < outdoneFor
	switch to, worse, found := fasterLeader(o); {
	case isEarly || within(o.Now.Sub(o.Care.Unburdened), burdened):
		return Decision{}, false
	case found && worse.isFutile(o):
		return do(VerbKeep, "leader_transfer_futile", nil).addingMeasured("", worse.why), true
	case found && !to.comesBack(o):
		code := map[string]Code{ailsSlow: LeaderSlow, ailsBadLink: LeaderBadLink}[worse.kind]
		return do(VerbKeep, code, nil, TransferLeadership{To: to.ID, Name: to.Label()}).addingMeasured("", worse.why), true
	}
	return do(VerbKeep, "leader_slow_no_successor", nil), o.Care.Own.Slow
}

// electable returns the followers whose links reach a quorum, if the leader's do not and this
// node is one of them.
func electable(o Observation) (fit []cluster.Member) {
	e := o.Etcd.Value()
	if !o.Care.Own.LinkTo(e.Leader).Down() {
		return nil
	}
	p := measure(o)
	leader, quorum, cut := p.of(e.Leader), cluster.Quorum(len(p)), 0
	for _, v := range p {
		if v.ID == leader.ID {
			continue
		}
		if l := between(v, leader); l.down || l.unheard {
			cut++
		}
		reaches := 1
		for _, other := range p {
			if other.ID != v.ID && between(v, other).up {
				reaches++
			}
		}
		if reaches >= quorum {
			fit = append(fit, v.Member)
		}
	}
	if len(p)-cut >= quorum || !listed(fit, e.MemberID) {
		return nil
	}
	return fit
}

// elect is a follower's part of the rule. A pause holds it, but an unread one does not: writes
// may be failing, and no member comes or goes by an election.
func elect(o Observation, d Decision) Decision {
	e, fit := o.Etcd.Value(), electable(o)
	if len(fit) == 0 || len(d.Steps) > 0 || d.Verb == VerbRefuse || o.Ledger.Lock.Value().Held(o.Now) {
		return d
	}
	wait := electAfter
	for _, m := range fit {
		r, _ := o.reportOf(m) // none of our own
		if cmp.Or(cmp.Compare(r.Disk.Index, o.Disk.Index), cmp.Compare(o.Self.Name, r.Name)) > 0 {
			wait += electAfter
		}
	}
	if sinceOrZero(o.Now, o.Care.Outdone) < wait {
		return d
	}
	return do(VerbServe, "leader_cut_off", []any{measure(o).of(e.Leader).Label()}, ForceElection{Cluster: e.ClusterID, Leader: e.Leader, Self: e.MemberID, Term: e.Term})
}
