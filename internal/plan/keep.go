package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// keep is the keeper's housekeeping: one change at a time. First what makes
// the cluster known (charter, ready mark, checkpoint); then the end of a removal that
// has begun; then what costs no vote (addresses, learners); then what has lost its vote anyway; then size; then
// newcomers; and last the backups.
func keep(o Observation) Decision {
	h, lock := survey(o), o.Ledger.Lock
	torn := o.integrity(h).torn
	if d, ok := tendMachines(o, torn != "" || lock.Unknown() || lock.Value().Held(o.Now)); ok {
		return d
	}
	if d, ok := leaveStoreless(o, h); ok && torn == "" && !lock.Value().Held(o.Now) {
		return d
	}
	if d, ok := backUpToCopy(o, h); ok && torn == "" {
		return d
	}
	if d, ok := declare(o, h); ok {
		return d
	}
	if d, ok := rewind(o); ok { // an operator's order, so a pause does not hold it
		return d
	}
	switch {
	case torn != "":
		d := refuse("hashes_no_majority", torn)
		if again, ok := compare(o, h); ok {
			d.Steps = again.Steps
		}
		return d
	case lock.Unknown():
		return frees(o, h, wait("pause_unread"))
	case lock.Value().Held(o.Now):
		return whilePaused(o, h)
	}
	if d, ok := windUp(o); ok {
		return d
	}
	rules := allRules
	switch {
	case o.Ledger.Roll.Unknown():
		return frees(o, h, wait("roll_unread"))
	case o.Ledger.Roll.Value().Open():
		rules = rollRules
	}
	// A rule that can only wait hides none of the later ones: what one of them
	// does may be what it waits for.
	resting, full := Decision{}, len(o.alarms(cluster.NoSpace)) > 0
	for _, rule := range rules {
		switch d, ok := rule(o, h); {
		case full && d.Verb == VerbRoll && len(d.Steps) == 0: // that etcd takes no writes is told first
		case ok && (len(d.Steps) > 0 || d.Verb != VerbKeep):
			return d
		case ok && resting.Code == "":
			resting = d
		}
	}
	if resting.Code != "" {
		return resting
	}
	return steady(o, h)
}

// whilePaused takes only the snapshots without which new writes would be in no backup. As at other
// times, a CORRUPT alarm comes first.
func whilePaused(o Observation, h house) Decision {
	for _, rule := range []func(Observation, house) (Decision, bool){startHistory, backUp} {
		if d, ok := rule(o, h); ok && len(o.alarms(cluster.Corrupt)) == 0 {
			return d
		}
	}
	lock := o.Ledger.Lock.Value()
	return do(VerbKeep, "maintenance_paused", []any{lock.Holder, ": ", lock.Reason})
}

// frees is what goes on while the store does not do its part: a database grows meanwhile,
// and who cannot write does not wait for a store. No member comes or goes by it.
func frees(o Observation, h house, otherwise Decision) Decision {
	if o.Ledger.Lock.Value().Held(o.Now) || o.integrity(h).torn != "" {
		return otherwise
	}
	if d, ok := corrupt(o, h); ok { // which comes first, and no member goes by a look
		if len(d.Steps) == 1 && KindOf(d.Steps[0]) == KindOf(CompareHashes{}) {
			return d
		}
		return otherwise
	}
	for _, rule := range []func(Observation, house) (Decision, bool){relieve, compaction} {
		if d, ok := rule(o, h); ok && (len(d.Steps) > 0 || len(otherwise.Steps) == 0) {
			return d
		}
	}
	return otherwise
}

// allRules are the keeper's while no roll is open, the most urgent first.
var allRules = []func(Observation, house) (Decision, bool){drain, corrupt, startHistory, relieve, compaction, endDowngrade, tendMoved, tendLearner, handOver, unburden, unblockRestarts, removeLost, shrink, admit, removeDamaged, condemn, compare, backUp, place}

// declare writes what the ledger must know of a cluster that lives.
func declare(o Observation, h house) (Decision, bool) {
	l := o.Ledger
	switch {
	case !l.Charter.Unknown() && o.Disk.Stamp != nil && o.Disk.Stamp.Epoch > o.epoch():
		return frees(o, h, do(VerbKeep, "rewrite_record", nil, RewriteCharter{Charter: o.Disk.Stamp.Charter})), true
	case l.Charter.Absent() && o.Settings.HasStore && l.Backup.Unknown():
		return wait("adopt_backups_unchecked"), true
	case l.Charter.Absent() && l.Backup.Known() && l.Backup.Value().ClusterID != o.Etcd.Value().ClusterID:
		return refuse("store_other_cluster", l.Backup.Value().Key), true
	case l.Charter.Absent():
		return do(VerbAdopt, "adopt_cluster", nil, WriteCharter{Charter: adoption(o)}), true
	case l.Ready.Absent() && l.Charter.Known() && h.healthy >= cluster.Quorum(max(len(h.voters), foundersWanted(o))):
		return do(VerbKeep, "epoch_ready", nil, readySteps(o)...), true
	case l.Charter.Known() && !l.Checkpoint.Unknown() && checkpointOutdated(o):
		return do(VerbKeep, "store_member_list", nil, WriteCheckpoint{Members: o.Members.Value(), Vetoers: vetoers(o, o.Members.Value())}), true
	case o.toldWhatIsLost() && !within(o.Now.Sub(l.Verdict.Value().At), lapseAfter):
		return do(VerbKeep, "authorization_expired", []any{l.Verdict.Value().Lost}, LapseVerdict{l.Verdict.Value()}), true
	}
	return Decision{}, false
}

// readySteps enable authentication in a new cluster before any node is ready.
func readySteps(o Observation) []Step {
	if enablesAuth(o, o.Ledger.Charter.Value()) {
		return []Step{EnableAuth{}, WriteReadyMark{Epoch: o.epoch()}}
	}
	return []Step{WriteReadyMark{Epoch: o.epoch()}}
}

// lapseAfter is how long a quorum lives on before an operator's word that it was
// lost is taken back: more than a leader takes to find out that it is alone. Left
// standing, the word would count members as lost that have long been back.
const lapseAfter = time.Minute

// foundersWanted is how many founders the charter has, or fewer where fewer
// voters are wanted by now: those that were removed since will not come.
func foundersWanted(o Observation) int {
	n := len(o.Ledger.Charter.Value().Founders)
	if wanted := o.wanted(); wanted > 0 {
		return min(n, wanted)
	}
	return n
}

func adoption(o Observation) cluster.Charter {
	var founders []cluster.Founder
	for _, m := range cluster.Voters(o.Members.Value()) {
		if m.Started() && len(m.PeerURLs) > 0 {
			founders = append(founders, cluster.Founder{Name: m.Name, PeerURL: m.PeerURLs[0]})
		}
	}
	seed := cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: o.Etcd.Value().ClusterID, Machine: o.Settings.Machine}
	c := newCharter(o, 1, founders, seed, "adopting a running cluster")
	c.EtcdFlags, c.Size = o.Process.AdoptedFlags, o.sizeToAdopt()
	return c
}

func sameMembers(a, b []cluster.Member) bool {
	same := func(x, y cluster.Member) bool {
		return x.ID == y.ID && x.Name == y.Name && x.Learner == y.Learner && slices.Equal(x.PeerURLs, y.PeerURLs)
	}
	return len(a) == len(b) && !slices.ContainsFunc(a, func(m cluster.Member) bool {
		return !slices.ContainsFunc(b, func(n cluster.Member) bool { return same(m, n) })
	})
}

// tendMoved tells etcd the new address of a member that runs on kept data.
func tendMoved(o Observation, _ house) (Decision, bool) {
	for _, r := range o.answers() {
		m, ok := cluster.ByID(o.Members.Value(), r.Disk.MemberID)
		taken := slices.ContainsFunc(o.Members.Value(), func(m cluster.Member) bool { return m.Listens(r.PeerURL) })
		otherScheme := m.Listens(r.PeerURL) && !m.ListensAs(r.PeerURL) && r.Conversion == nil
		if r.Moved && ok && (otherScheme || !taken && !o.heldAtItsAddress(m)) && r.Disk.ClusterID == o.Etcd.Value().ClusterID {
			return do(VerbKeep, "member_moved", nil, UpdateMember{m.ID, m.Label(), r.PeerURL}), true
		}
	}
	return Decision{}, false
}

// tendLearner brings the one learner to an end: a voter, or gone. A learner has
// no vote, so its removal risks no quorum.
func tendLearner(o Observation, h house) (Decision, bool) {
	for _, l := range h.learners {
		evict := func(reason Code) (Decision, bool) {
			return do(VerbKeep, reason, nil, o.remove(l.Member)), true
		}
		_, inviting := o.Invitations[l.ID]
		switch {
		case l.disowned:
			return evict("learner_disk_lost")
		case l.damage(o) != "":
			return evict("learner_damaged")
		case l.leaving:
			return evict("learner_leaving")
		case l.departing() || l.leavesSoon:
			return evict("learner_terminating")
		case l.gone && (inviting || sinceOrZero(o.Now, l.probe.FirstSeen) >= o.Settings.LearnerPatience):
			return evict("learner_machine_gone")
		case l.stalled(o) && (inviting || l.Started() || o.Settings.Join != cluster.JoinPrepared):
			return evict("learner_stalled")
		case l.caughtUp(o) && o.staysLearner(h, l):
			return do(VerbKeep, "learner_above_size", []any{l.Label()}), true
		case l.caughtUp(o) && o.Settings.HasLedger() && o.Ledger.Checkpoint.Unknown():
			return do(VerbKeep, "promote_member_list_unread", []any{l.Label()}), true
		case l.blocks(o, h) && l.makesWay(o, h):
			return evict("learner_slow")
		case l.caughtUp(o) && len(l.lateAfterPromotion(o, h)) > 0:
			return awaitPromptQuorum("promoting", l, l.lateAfterPromotion(o, h)), true
		case l.isUnmeasured(o, h):
		case l.caughtUp(o):
			return do(VerbKeep, "promote_learner", nil, PromoteLearner{l.ID, l.Label()}), true
		}
	}
	if len(h.learners) > 0 && h.healthy == len(h.voters) {
		return do(VerbKeep, "learner_catching_up", []any{h.learners[0].Label()}), true
	}
	return Decision{}, false
}

// removeLost removes a voter that has lost its disk, whose machine is gone, or
// that leaves: one at a time, and only while the rest stay a quorum.
func removeLost(o Observation, h house) (Decision, bool) {
	alone := len(h.learners) == 0 && len(joiners(o, h)) == 0
	why := func(s standing) Code {
		awaited := sinceOrZero(o.Now, s.probe.FirstSeen) < o.Settings.LearnerPatience
		switch {
		case s.disowned:
			return "voter_disk_lost"
		case s.gone && !s.healthy && (s.Started() || !awaited):
			return "voter_machine_gone"
		case s.leaving && len(h.learners) == 0:
			return "voter_leaving"
		case s.leavesSoon:
			return s.departs(o, h)
		case s.displaced && len(h.voters) > o.wanted():
			return "voter_blocks_restarts"
		case s.departing() && len(h.voters) > o.wanted():
			return "voter_replaced"
		case s.gone && s.healthy && alone:
			return "voter_left_group"
		}
		return ""
	}
	blocked := Decision{}
	for _, s := range h.voters {
		reason := why(s)
		switch {
		case reason == "":
		case reason == "replacement_awaited":
			blocked = do(VerbKeep, reason, []any{s.Label()})
		case !h.mayGo(s):
			blocked = do(VerbKeep, "removal_risks_quorum", []any{s.Label()})
		case !s.leavesSoon && len(s.lateAfterRemoval(o, h)) > 0:
			blocked = awaitPromptQuorum("removing", s, s.lateAfterRemoval(o, h))
		case s.ID == o.Etcd.Value().MemberID: // handOver has found no successor
			blocked = do(VerbKeep, "leader_no_successor", nil)
		case s.inUse(o) && !Withdrawn(o, s.ID):
			blocked = do(VerbKeep, "dns_withdrawal_pending", []any{s.Label()})
		default:
			return s.part(o, reason, nil), true
		}
	}
	return blocked, blocked.Code != ""
}

// successor is the healthy voter that stays with the longest applied log; one
// with a slow disk or a bad link, that is to restart, or that may be interrupted, only where there is no
// other. Between equal logs, leader placement decides.
func successor(o Observation, h house) (standing, bool) { return fittest(o, h, h.voters) }

// fittest is successor among some of the voters.
func fittest(o Observation, h house, among []standing) (standing, bool) {
	var best standing
	found := false
	for _, s := range among {
		if s.ID == o.Etcd.Value().MemberID || !s.healthy || s.departing() {
			continue
		}
		if !found || s.fitter(o, h, best) {
			best, found = s, true
		}
	}
	return best, found
}

// fitter says that the voter should rather lead than the other.
func (s standing) fitter(o Observation, h house, than standing) bool {
	for _, bad := range []func(standing) bool{
		func(x standing) bool { return x.hampered(o) }, func(x standing) bool { return o.isLate(x.Member) },
		func(x standing) bool { return x.isStoreless(o) },
		func(x standing) bool { return x.isToRestart(o) }, func(x standing) bool { return x.uneasy },
	} {
		if bad(s) != bad(than) {
			return bad(than)
		}
	}
	ours, theirs := s.probe.State.Applied, than.probe.State.Applied
	if c := comparePlaces(o, h, s.ID, than.ID); c != 0 && max(ours, theirs)-min(ours, theirs) <= levelEntries {
		return c < 0
	}
	return ours > theirs
}

// handOver moves the lead off a machine that does not stay, so that the next
// keeper can remove it.
func handOver(o Observation, h house) (Decision, bool) {
	self, _ := h.find(func(s standing) bool { return s.ID == o.Etcd.Value().MemberID })
	to, ok := successor(o, h)
	step := TransferLeadership{To: to.ID, Name: to.Label()}
	switch {
	case ok && self.departing():
		return do(VerbKeep, "leader_departing", nil, step), true
	case ok && self.uneasy && !to.uneasy && !to.comesBack(o) && !to.leadsPoorly(o): // or unburden would move it back
		return do(VerbKeep, "leader_at_risk", nil, step), true
	}
	return Decision{}, false
}

// shrink removes one voter above the wanted size.
func shrink(o Observation, h house) (Decision, bool) {
	out, ok := surplus(o, h)
	switch {
	case !ok:
		return Decision{}, false
	case !h.mayGo(out):
		return do(VerbKeep, "shrink_risks_quorum", []any{out.Label()}), true
	case len(out.lateAfterRemoval(o, h)) > 0:
		return awaitPromptQuorum("removing", out, out.lateAfterRemoval(o, h)), true
	case out.inUse(o) && !Withdrawn(o, out.ID):
		return do(VerbKeep, "dns_withdrawal_pending", []any{out.Label()}), true
	}
	return out.part(o, "voter_surplus", []any{len(h.voters), " of ", o.Size()}), true
}

// surplus is the voter to go when there are more than wanted: first one that departs, then an
// unhealthy one, then a slow one, and never the leader. Of equals, it is one whose zone has the most.
func surplus(o Observation, h house) (standing, bool) {
	if o.Size() == 0 || len(h.voters) <= o.Size() || len(h.learners) > 0 || o.groupChooses() {
		return standing{}, false
	}
	rank := func(s standing) int {
		switch {
		case s.ID == o.Etcd.Value().MemberID:
			return -1
		case s.departing():
			return 3
		case !s.healthy:
			return 2
		case s.isImpaired(o):
			return 1
		}
		return 0
	}
	in := map[string]int{}
	for _, s := range h.voters {
		in[s.machine.Zone]++
	}
	out := slices.MaxFunc(h.voters, func(a, b standing) int {
		return cmp.Or(rank(a)-rank(b), in[a.machine.Zone]-in[b.machine.Zone], compareNames(a.Label(), b.Label()))
	})
	if o.staysVoter(out) {
		return standing{}, false
	}
	return out, true
}

func compareNames(a, b string) int {
	if a < b {
		return -1
	}
	return 1
}

// steady is the reason of a round in which nothing is to be done.
func steady(o Observation, h house) Decision { return withAilments(o, calm(o, h)) }

func calm(o Observation, h house) Decision {
	detail := []any{h.healthy, " of ", len(h.voters), " voters healthy"}
	switch {
	case h.distrust:
		return do(VerbKeep, "discovery_distrusted", detail)
	case !o.View.Known():
		return do(VerbKeep, "discovery_failing", detail)
	case h.healthy < len(h.voters):
		return do(VerbKeep, "voter_unhealthy", detail)
	case slices.ContainsFunc(h.voters, func(s standing) bool { return s.ailment(o).Kind == ailsSlow }):
		return do(VerbKeep, "voter_slow", detail)
	case slices.ContainsFunc(h.voters, func(s standing) bool { return s.hampered(o) }):
		return do(VerbKeep, "voter_bad_link", detail)
	case len(h.voters) < o.Size():
		return do(VerbKeep, "too_few_voters", detail)
	}
	return do(VerbKeep, "steady_state", detail)
}
