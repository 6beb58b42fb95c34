package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// The reasons for a restart outside a roll. Agents exchange and journal these values, so
// they never change; staleText has the wording for people.
const (
	// StaleCA: the CA files, wholly written, differ from those that etcd read at its start.
	StaleCA cluster.StaleReason = "its CA has changed"
	// StaleDefrag: the database file is mostly free space.
	StaleDefrag cluster.StaleReason = "its database is to be defragmented"
)

// staleText says why our etcd must restart.
func (o Observation) staleText() string {
	text := map[cluster.StaleReason]string{StaleCA: "the CA has changed", StaleDefrag: "the database needs defragmenting", StaleTLS: "conversion to TLS"}
	return cmp.Or(text[o.Process.Stale.Why], string(o.Process.Stale.Why))
}

// takeTurn restarts our etcd, if it is stale, in a round in which d has nothing
// else to do. The voters take turns, the leader last and not before it has handed
// over; each waits until every other voter answers, is healthy and follows one
// leader. One that waits for a slow voter lets it go first; see Queue.
//
// Two never restart at once. Say X and Y both decide to, X no later than Y. What
// an agent hears was sent at most 5 s ago (2 s on its way, 3 s kept), and the
// round that decides tells of it (Restarting) before it acts. X has told of its
// flag for 10 s, Y too, whatever each is stale for: each saw the other's flag, or
// that it was gone. It is gone after a restart, and then the other was seen
// healthy since; or because a roll has ended, or another has begun. But who
// restarts for a roll has heard from every voter that the newest it knows is that
// very entry, and nobody forgets a newer one: X decides for an entry older than
// Y's only before it knows Y's, and tells Y so until it has restarted. So both saw
// both flags, under one leader and term that both themselves reported. If
// those were the same for both, so was the order, and one of them was not first.
// If Y's term is the later one, Y saw X report it, from a round after the one in
// which X decided: X's restart was over, and X healthy. An etcd that has not been
// healthy for 10 s need not wait for its turn: everyone has seen that by then,
// and waits for it.
func takeTurn(o Observation, d Decision) Decision {
	if o.renews() {
		return renewCA(o, d)
	}
	s := o.Process.Stale
	if s.Why == "" || o.Process.Foreign || len(d.Steps) > 0 || d.Verb == VerbRefuse {
		return d
	}
	if !o.Etcd.Value().Healthy {
		return turnSick(o, d)
	}
	members := o.electorate()
	switch lock := o.Ledger.Lock; {
	case lock.Unknown() || lock.Value().Held(o.Now):
		return o.later("restart_paused")
	case Torn(o) != "":
		return o.later("restart_hashes_differ")
	case o.corruptMember():
		return o.later("restart_member_corrupt")
	case !listed(members, o.Etcd.Value().MemberID):
		return o.later("restart_members_unknown")
	case o.Process.CAGap != "":
		return o.later("restart_ca_step_missing", o.Process.CAGap)
	case Drains(o) != 0 || Parting(o):
		return o.later("restart_removal_pending")
	case len(cluster.Learners(members)) > 0:
		return o.later("restart_learner_joining")
	case s.Why != StaleCA && o.sparesNone(len(members)): // a newcomer may have nothing but the new CA
		return o.later("restart_two_voters")
	case !o.offersHop():
		return o.later("restart_version_missing", o.Ledger.Roll.Value().Hop)
	case !o.mayHop():
		return o.later("restart_data_unready", o.Self.Name)
	case o.barsHop() != "":
		return o.later("restart_data_unready", o.barsHop())
	case len(members) == 1:
		return do(VerbTurn, "restart_now", []any{o.staleText(), ", the only member"}, o.turn()...)
	case o.Now.Sub(s.Since) < turnAfter:
		return o.later("restart_announcing", o.Self.Name)
	}
	if late := o.lateDuringStop(o.Etcd.Value().MemberID); len(late) > 0 || s.Yields {
		return o.later("restart_voter_slow", joinLabels(late))
	}
	for _, m := range members {
		if why := holdsUp(o, m); why != "" {
			return o.later(why, m.Label())
		}
	}
	if !o.leads() {
		return do(VerbTurn, "restart_now", []any{o.staleText()}, o.turn()...)
	}
	if o.Care.Busy != "" {
		return o.later("restart_leader_busy", o.Care.Busy)
	}
	if to, ok := successor(o, survey(o)); ok {
		return do(VerbTurn, "restart_transfer", []any{o.staleText()}, TransferLeadership{To: to.ID, Name: to.Label()})
	}
	return o.later("restart_no_successor")
}

// sparesNone says that the voters are two, and that more are wanted, or may be: one of
// them that stops takes the quorum, and a third is on its way. Until a downgrade has
// ended etcd lets none in.
func (o Observation) sparesNone(voters int) bool {
	wanted := o.wanted()
	return voters == 2 && (wanted == 0 || wanted > 2) && o.Etcd.Value().DowngradeTo.Zero()
}

// corruptMember says that some member is, by etcd's word or by a comparison: the
// keeper is about to remove it, and nobody's restart must come on top of that.
func (o Observation) corruptMember() bool {
	return len(o.alarms(cluster.Corrupt)) > 0 || len(o.integrity(survey(o)).odd) > 0
}

// turn is what a restart begins with: for a roll, with what outlives us between
// the stop and the start.
func (o Observation) turn() []Step {
	if n := o.Process.Stale.Roll; n > 0 {
		steps := []Step{TakeTurn{Roll: n}, StopEtcd{}}
		if o.Ledger.Roll.Value().Kind == cluster.RollDefragment {
			steps = append(steps, DefragmentData{})
		}
		return steps
	}
	if o.Process.Stale.Why == StaleDefrag {
		return []Step{StopEtcd{}, DefragmentData{}}
	}
	if o.Process.Stale.Why == StaleTLS {
		return append(o.convertsEntry(), StopEtcd{})
	}
	return []Step{StopEtcd{}}
}

// later is a turn that has not come.
func (o Observation) later(why Code, who ...any) Decision {
	if len(who) > 0 {
		who = append(who, "; ")
	}
	return do(VerbTurn, why, append(who, o.staleText()))
}

// holdsUp is why this node does not restart while the voter m is as it is.
func holdsUp(o Observation, m cluster.Member) Code {
	e := o.Etcd.Value()
	if m.ID == e.MemberID {
		return ""
	}
	if why := unsettled(o, m); why != "" {
		return why
	}
	r, _ := o.reportOf(m)
	behind := cmp.Or(cmp.Compare(r.Name, o.Self.Name), cmp.Compare(m.ID, e.MemberID)) > 0
	switch {
	case o.Process.Stale.Roll > 0 && !sameRoll(r.Roll, o.Ledger.Roll.Value()):
		return "restart_voter_other_roll"
	case o.Process.Stale.Roll > 0 && r.RollFailed != nil && r.RollFailed.Number == o.Process.Stale.Roll:
		return "restart_voter_failed"
	case o.Process.Stale.Roll > 0 && !readyToHop(o.Ledger.Roll.Value(), r.Etcd):
		return "restart_voter_data_unready"
	case r.Reconnecting:
		return "restart_clients_reconnecting"
	case r.Stale.Why == "" || r.Stale.Yields:
		return ""
	case r.At.Sub(r.Stale.Since) < turnAfter:
		return "restart_announcing"
	case o.leads() || e.Leader != m.ID && !behind:
		return "restart_queued"
	}
	return ""
}

// unsettled is why nobody can count on another voter just now; "": its agent says that
// it is well, and follows whom we follow.
func unsettled(o Observation, m cluster.Member) Code {
	e := o.Etcd.Value()
	r, ok := o.reportOf(m)
	switch {
	case !ok:
		return "restart_agent_unresponsive"
	case r.Etcd.MemberID != m.ID || !r.Etcd.Healthy:
		return "restart_voter_unhealthy"
	case r.Age > turnAge:
		return "restart_agent_delayed"
	case r.Restarting:
		return "restart_voter_restarting"
	case r.Etcd.Leader != e.Leader || r.Etcd.Term != e.Term:
		return "restart_leader_disputed"
	}
	return ""
}

func sameRoll(r *cluster.Roll, ours cluster.Roll) bool {
	return r != nil && r.Number == ours.Number && r.Nonce == ours.Nonce
}

// offersHop says that the version that the roll wants is there: a machine that came
// while it is open may have another image than those that it was ordered for.
func (o Observation) offersHop() bool {
	hop := o.Ledger.Roll.Value().Hop
	return o.Process.Stale.Roll == 0 || hop.Zero() || slices.Contains(o.Process.Offers, hop)
}

// mayHop says that our own etcd may be stopped for the roll that wants it.
func (o Observation) mayHop() bool {
	return o.Process.Stale.Roll == 0 || readyToHop(o.Ledger.Roll.Value(), o.Etcd.Value())
}

// barsHop is what a member's data has come to hold since the hop was opened, over which
// the version that the roll wants would end in a panic: etcd would stay down.
func (o Observation) barsHop() string {
	if o.Process.Stale.Roll == 0 {
		return ""
	}
	runs := versionOf(o.Etcd.Value())
	return o.panics(o.Ledger.Roll.Value().Hop, runs, o.runningVersion(), StartEtcd{State: "resume"}, LastRun{Elder: o.Process.Elder})
}

// readyToHop says that an etcd's data can be read by the version that follows:
// on the way down only once its format is that version's.
func readyToHop(r cluster.Roll, e cluster.EtcdState) bool {
	return r.Kind != cluster.RollDowngrade || versionOf(e).SameMinor(r.Hop) || e.Storage.SameMinor(r.Hop)
}

// turnSick is for an etcd without a leader: it serves nobody, so that its
// restart takes nothing from a quorum that lives without it. Where none does, a
// restart may be what ends the last hope of one: it only says what is the matter.
// For a roll it waits until it is well.
func turnSick(o Observation, d Decision) Decision {
	if o.Process.CAGap != "" && !o.Etcd.Known() { // the wrong files keep the agent out, and etcd may serve
		return d.adding("etcd must restart: " + o.staleText() + "; " + o.Process.CAGap)
	}
	k, found, _ := o.keeper()
	lock := o.Ledger.Lock
	stood := o.Now.Sub(o.Process.Stale.Since) >= turnAfter
	sick := !o.UnhealthySince.IsZero() && o.Now.Sub(o.UnhealthySince) >= turnAfter
	if o.Process.Stale.Roll == 0 && found && k.Etcd.ClusterID == o.Disk.ClusterID && stood && sick && !lock.Unknown() && !lock.Value().Held(o.Now) {
		return do(VerbTurn, "restart_unhealthy", []any{o.staleText(), "; ", k.Name, " leads"}, StopEtcd{})
	}
	return d.adding("etcd must restart: " + o.staleText())
}

// leads says that our own etcd leads, as far as it knows.
func (o Observation) leads() bool { e := o.Etcd.Value(); return e.Leader == e.MemberID }

// electorate is the member list at hand that a quorum vouches for: our own
// etcd's, else the keeper's.
func (o Observation) electorate() []cluster.Member {
	if o.Members.Known() {
		return o.Members.Value()
	}
	k, _, _ := o.keeper()
	return k.Members
}
