package plan

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Stake is one of the last known members, before an operator gives his word.
type Stake struct {
	Name     string // or the peer URL of one that has never said its name
	Learner  bool
	Holds    bool // it answers, with its data of this epoch
	Answers  bool // its agent does, whatever its disk holds
	Damaged  bool // it answers, and etcd cannot use its data
	Lost     bool // it is proven lost, or the word would say so
	Term     uint64
	Index    uint64
	Revision int64 // that its etcd has applied; 0: not known
}

// Stakes are what an operator's word would decide, as far as this node knows.
type Stakes struct {
	Epoch cluster.Epoch // that would end
	Lives bool          // a quorum answers: there is nothing to recover, and no word is taken
	// Continues says that enough voters would remain for a quorum, so the epoch would not end.
	Continues bool
	// Reverted says that the next epoch would start from reverted disks, without the later writes in the store.
	Reverted bool
	// Deadlock says that members are given up whose logs may conflict with the newest.
	Deadlock bool
	// ShortOfSpace says that the newest log cannot be restored on its node.
	ShortOfSpace bool
	Members      []Stake // the newest log first, then the others as they are listed
	// Backup is the newest good one of this epoch, as far as that is known.
	Backup cluster.Fact[cluster.Backup]
	// Passed are the nodes that answer and whose disks hold data that no seed takes
	// over, so that an empty cluster would leave it behind.
	Passed []Passed
	// Deaf are the unresponsive members that are not known to answer claims.
	Deaf []string
	// Agentless are the voters whose etcd answers without its agent, if they are a quorum.
	Agentless []string
	// Wait is how much longer the claim must stay unanswered.
	Wait time.Duration
	// Dropped is the entry before which the cluster would continue, if any.
	Dropped cluster.FatalEntry
	// Then is what this node would decide if the word were given.
	Then Decision
	// Obstacle is why nothing would follow from the word; "": it would.
	Obstacle string
}

// quorumLives says that somebody's etcd, our own included, has read from a quorum: a
// follower's proves it as well as the leader's.
func (o Observation) quorumLives() bool {
	return slices.ContainsFunc(o.answers(), func(r cluster.Report) bool { return r.Etcd.HasQuorum() })
}

// AtStake works out what hangs on the verdict v. Nothing is decided by it.
func AtStake(o Observation, v cluster.Verdict) Stakes {
	o = Remember(o)
	deaf, wait := claimOutlook(o)
	v.Deadlock = EndsDeadlock(o, v.Lost)
	v.Via, v.OverrideVeto = o.Self.Name, true // the command asks for a veto separately
	o.Ledger.Verdict = cluster.Known(v)
	o.Settings.FoundingWait = 0 // what comes after it
	s := Stakes{Epoch: o.epoch(), Lives: o.quorumLives(), Backup: o.Ledger.Backup, Deaf: deaf, Wait: wait, Dropped: v.Before, Deadlock: v.Deadlock, Then: Decide(o)}
	s.Obstacle, s.ShortOfSpace = obstacle(o, s.Then), newestHolder(o).Disk.Space.Short()
	if b := o.Ledger.Backup; b.Known() && b.Value().Epoch != o.epoch() {
		s.Backup = cluster.Absent[cluster.Backup]()
	}
	s.Agentless, s.Reverted = agentlessQuorum(o), reverted(o) && v.Backup == ""
	voters, lost, _, _ := census(o)
	s.Passed, s.Continues = leftBehind(o), voters-lost >= cluster.Quorum(voters)
	for _, m := range slices.SortedStableFunc(slices.Values(o.lastMembers()), newestLogFirst) {
		stake := Stake{Name: m.Label(), Learner: m.Learner, Damaged: m.disk == diskDamaged, Lost: m.lost() && !(m.holds() && o.endsAtFatal()),
			Answers: slices.ContainsFunc(o.answers(), func(r cluster.Report) bool { return m.Listens(r.PeerURL) })}
		if r := m.holder; m.holds() {
			stake.Holds, stake.Term, stake.Index, stake.Revision = r.Disk.Damage == "", r.Disk.Term, r.Disk.Index, r.Etcd.Revision
		}
		s.Members = append(s.Members, stake)
	}
	return s
}

// claimOutlook returns Stakes.Deaf and Stakes.Wait. Without a ledger there is no claim.
func claimOutlook(o Observation) (deaf []string, wait time.Duration) {
	if !o.Settings.HasLedger() {
		return nil, 0
	}
	if wait = ClaimWindow(o); o.Fence.Covers(nil) {
		wait = max(0, wait-o.Fence.Silence)
	}
	return o.lastMembers().labels(func(m lastMember) bool { return !m.responds && !m.vetoes }), wait
}

// newestLogFirst orders members as a recovery prefers their logs.
func newestLogFirst(a, b lastMember) int {
	switch {
	case a.holds() && b.holds():
		return compareLogs(*b.holder, *a.holder)
	case a.holds():
		return -1
	}
	return 1 // a stable sort leaves those without a log as they are listed
}

// Newest is the member whose log is the newest of those that answer.
func (s Stakes) Newest() (Stake, bool) {
	return cluster.First(s.Members, func(m Stake) bool { return m.Holds })
}

// Passed is data that an empty cluster would leave where it is.
type Passed struct {
	Name    string
	Disk    cluster.Disk
	GivenUp bool // the word names it
}

// leftBehind finds data of whatever epoch on the disks that answer, in place or set
// aside. Which of it counts nobody can say when nothing else is left: an epoch
// that was over may be all that there is.
func leftBehind(o Observation) (all []Passed) {
	v := o.Ledger.Verdict.Value()
	for _, r := range o.answers() {
		if r.Disk.State == cluster.DiskData || slices.ContainsFunc(r.Disk.Aside, mayHoldData) {
			all = append(all, Passed{Name: r.Name, Disk: r.Disk, GivenUp: slices.Contains(v.GiveUp, r.Name) || slices.Contains(v.Lost, r.Name)})
		}
	}
	return all
}

// mayHoldData is false of what was set aside because it never received an entry.
func mayHoldData(aside string) bool { return !strings.HasPrefix(aside, "unused-") }

// passedOver are the nodes whose data would be left behind, and whom the
// operator's word does not name.
func passedOver(o Observation) (names []string) {
	for _, p := range leftBehind(o) {
		if !p.GivenUp {
			names = append(names, p.Name)
		}
	}
	return names
}
