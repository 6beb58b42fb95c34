package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// This file builds the table of the epoch's last known members. The rules for recovery and for
// reverted disks are counts over it.

// vote is a member's part in an election.
type vote int

const (
	isVoter vote = iota
	isLearner
	// isRemoved is taken only from the member's own data. That is a committed change which no later
	// leader undoes, and such an etcd is not started again. Its log may still hold the last writes.
	isRemoved
)

// diskState is what is known of a member's disk.
type diskState int

const (
	diskSilent  diskState = iota // nobody responds with it, and it is not known to be lost
	diskCurrent                  // it has every entry that is known to be committed, or follows a leader
	diskBehind
	diskDamaged
	diskLost
)

// lossSource is who, apart from an operator, says that a disk is lost.
type lossSource int

const (
	byNobody lossSource = iota
	byOwnMachine
	byProviderName     // the provider calls the machine terminated
	byProviderOmission // the provider no longer lists the machine
)

// lastMember is one row of the table.
type lastMember struct {
	cluster.Member
	initial bool // it is known only from the bootstrap record, and so has no ID
	vote    vote
	disk    diskState
	holder  *cluster.Report // the node that responds with its log; nil: none
	lostBy  lossSource
	givenUp bool // an operator has declared it lost, or given up an entry that it cannot get past
	// unlisted says that the provider omits its machine, and may never have listed it.
	unlisted bool
	// responds says that its machine has reported on its disk, whatever that holds.
	responds bool
	// vetoes says that it is known to have an agent, which answers claims. After an adoption it may have none.
	vetoes bool
}

func (m lastMember) holds() bool { return m.holder != nil }

// lost reports that the member's vote will never return.
func (m lastMember) lost() bool { return m.givenUp || m.lostBy != byNobody }

// wiped reports that the member's own machine has lost its disk. The empty disk of a joining node
// that has no member yet may still be used.
func (m lastMember) wiped() bool { return m.lostBy == byOwnMachine && (m.ID != 0 || m.initial) }

// lastMembers is the table. It is shared within a decision, so callers must not change it.
type lastMembers []lastMember

func (t lastMembers) any(is func(lastMember) bool) bool { return slices.ContainsFunc(t, is) }

func (t lastMembers) labels(is func(lastMember) bool) (labels []string) {
	for _, m := range t {
		if is(m) {
			labels = append(labels, m.Label())
		}
	}
	return labels
}

// lastMembers returns the table, which is built at most once for each call of withAnswers.
func (o Observation) lastMembers() lastMembers {
	if o.table == nil {
		return buildTable(o)
	}
	if *o.table == nil {
		*o.table = buildTable(o)
	}
	return *o.table
}

func buildTable(o Observation) lastMembers {
	t, committed, answers := suspects(o), knownCommit(o), o.answers()
	for i := range t {
		m := &t[i]
		m.holder = holderOf(o, *m, answers)
		m.givenUp = slices.Contains(o.Ledger.Verdict.Value().Lost, m.Label()) || m.holds() && o.endsAtFatal()
		m.vetoes = slices.Contains(o.Ledger.Checkpoint.Value().Vetoers, m.Label())
		m.lostBy, m.responds = lossOf(o, *m, answers)
		if m.lostBy == byProviderOmission && !inMembersGroup(o, answers) {
			m.lostBy, m.unlisted = byNobody, true
		}
		switch {
		case m.holds() && m.holder.Disk.Removed:
			m.vote = isRemoved
		case m.Learner:
			m.vote = isLearner
		}
		switch r := m.holder; {
		case o.damageOf(m.Member) != "":
			m.disk = diskDamaged
		case m.holds() && !r.Etcd.HasQuorum() && (r.Disk.OffHistory || r.Disk.Index < committed):
			m.disk = diskBehind
		case m.holds() && !m.givenUp:
			m.disk = diskCurrent
		case m.lost():
			m.disk = diskLost
		}
	}
	return t
}

// suspects returns the members of the newest survivor's own list. The stored list may lack a change,
// but whoever else it names must also respond or be lost, and is added without a vote. Without a
// stored list, the bootstrap record stands in for it.
func suspects(o Observation) lastMembers {
	var stored, all lastMembers
	for _, m := range o.Ledger.Checkpoint.Value().Members {
		stored = append(stored, lastMember{Member: m})
	}
	if len(stored) == 0 {
		for _, f := range o.Ledger.Charter.Value().Founders {
			stored = append(stored, lastMember{Member: cluster.Member{Name: f.Name, PeerURLs: []string{f.PeerURL}}, initial: true})
		}
	}
	newest := newestHolder(o)
	local := newest.Local
	if len(local) == 0 && removedSince(o, newest) { // its etcd is not started, and so never tells
		local = newest.Disk.Members
	}
	if len(local) == 0 {
		return stored
	}
	for _, m := range local {
		all = append(all, lastMember{Member: m})
	}
	for _, s := range stored {
		if !slices.ContainsFunc(local, s.is) {
			s.Learner = true
			all = append(all, s)
		}
	}
	return all
}

// is reports that this entry of the stored list, or of the bootstrap record, is that member.
func (m lastMember) is(other cluster.Member) bool {
	if m.initial {
		return m.Name == other.Name || slices.ContainsFunc(other.PeerURLs, m.Listens)
	}
	return m.ID == other.ID || m.ID == 0 && slices.ContainsFunc(other.PeerURLs, m.Listens)
}

func holderOf(o Observation, m lastMember, answers []cluster.Report) *cluster.Report {
	for i := range answers {
		r := &answers[i]
		if holdsLog(o, r.Disk) && (r.Disk.MemberID == m.ID || m.ID == 0 && (r.Name == m.Name || m.Listens(r.PeerURL))) {
			return r
		}
	}
	return nil
}

// lossOf returns who says that the member's disk is lost, and whether its machine responds. The
// provider counts only while nothing responds for the member.
func lossOf(o Observation, m lastMember, answers []cluster.Report) (_ lossSource, responds bool) {
	for i := range answers {
		switch r := &answers[i]; {
		case m.ID != 0 && r.Disk.MemberID == m.ID:
			return byNobody, true
		case m.Name != "" && m.Name != r.Name: // another machine at its address knows nothing of its disk
		case slices.Contains(r.Disowns, m.ID):
			return byOwnMachine, true
		case !m.Listens(r.PeerURL):
		case m.initial && (r.Lost >= o.epoch() || r.SeedFailed >= o.epoch() && o.Ledger.Ready.Absent()):
			return byOwnMachine, true
		case m.ID == 0 && !m.initial && r.Disk.State == cluster.DiskEmpty: // a joining node that was never added
			return byOwnMachine, true
		default:
			return byNobody, true
		}
	}
	switch v := o.View.Value(); {
	case !goneFromSource(o, m.Member), slices.ContainsFunc(o.Strangers, m.Listens):
		return byNobody, false
	case slices.Contains(v.Terminated, m.Name), listedTerminated(o, m.Member):
		return byProviderName, false
	}
	return byProviderOmission, false
}

// LastMembers returns the members that a recovery asks about. An operator names them by their labels.
func LastMembers(o Observation) (all []cluster.Member) {
	for _, m := range o.lastMembers() {
		all = append(all, m.Member)
	}
	return all
}

// IsNamesake reports that r has the name of a last member, but not the data of any. Another machine
// has then joined under that name, and an operator may declare that one lost.
func IsNamesake(o Observation, r cluster.Report) bool {
	t := o.lastMembers()
	return t.any(func(m lastMember) bool { return m.Name == r.Name }) &&
		!t.any(func(m lastMember) bool { return m.holds() && m.holder.Name == r.Name })
}
