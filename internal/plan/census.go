package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// census counts the voters and those that are lost, names the members that are neither lost nor
// respond with their data, and returns those that do. A log counts even without a vote.
func census(o Observation) (voters, lost int, silent []string, survivors []cluster.Report) {
	voteless := reverted(o)
	for _, m := range o.lastMembers() {
		if m.holds() {
			survivors, m.givenUp = append(survivors, *m.holder), m.givenUp || voteless
		}
		if m.vote == isVoter {
			voters++
		}
		switch {
		case m.holds() && !m.givenUp, m.vote == isRemoved:
		case !m.lost():
			silent = append(silent, m.Label())
		case m.vote == isVoter:
			lost++
		}
	}
	return voters, lost, silent, survivors
}

// Scattered says that every last known member answers with its data, and none at the
// address at which the others look for it, as after all have moved: no two ever meet. One
// that has stayed is enough: the others find it. Copies of all disks elsewhere look the
// same, so that only an operator can tell.
func Scattered(o Observation) bool {
	_, _, silent, survivors := census(o)
	return len(silent) == 0 && len(survivors) > 1 &&
		!o.lastMembers().any(func(m lastMember) bool { return m.holds() && m.Listens(m.holder.PeerURL) })
}

// newestHolder is, of all that answer with data of this epoch, the one with the
// newest log; the zero report when there is none.
func newestHolder(o Observation) (newest cluster.Report) {
	for _, r := range o.answers() {
		if !holdsLog(o, r.Disk) {
			continue
		}
		if newest.Name == "" || compareLogs(r, newest) > 0 {
			newest = r
		}
	}
	return newest
}

// compareLogs orders data as raft elects: by last term, then index. Of equals a
// member comes before one that has been removed. A log of an abandoned history comes last,
// however long it is: any other may hold writes that the store lacks.
func compareLogs(a, b cluster.Report) int {
	return cmp.Or(compareBools(b.Disk.OffHistory, a.Disk.OffHistory), compareLastEntries(a.Disk, b.Disk),
		compareBools(b.Disk.Removed, a.Disk.Removed), cmp.Compare(b.Name, a.Name))
}

// compareLastEntries orders two logs as a Raft election does.
func compareLastEntries(a, b cluster.Disk) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// compareBools orders false before true.
func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// holdsEpoch says that the data is of the epoch in force: by its stamp or,
// where quorate has not stamped it yet, as the adopted cluster's.
func holdsEpoch(o Observation, d cluster.Disk) bool {
	if d.Stamp != nil {
		return d.Stamp.Place().Compare(o.Ledger.Charter.Value().Place()) == cluster.Same
	}
	return d.ClusterID == o.Ledger.Charter.Value().Seed.ClusterID
}

// toldWhatIsLost says that an operator's word is known, and stands.
func (o Observation) toldWhatIsLost() bool { return o.Ledger.Verdict.Value().Stands() }

// ownMemberGivenUp reports that an operator has named the member at this node's address as lost.
func ownMemberGivenUp(o Observation) bool {
	return o.lastMembers().any(func(m lastMember) bool { return m.Listens(o.Self.PeerURL) && m.givenUp })
}

// holdsLog says that the disk has something of this epoch to lose. A learner
// that was cut off before its first entry has not: it must not win over a backup.
func holdsLog(o Observation, d cluster.Disk) bool {
	return d.State == cluster.DiskData && d.Index > 0 && holdsEpoch(o, d)
}

// nobodyLeft says that a fresh agent has nobody to wait for: of a source that
// lists whoever belongs here every machine answers, with an empty disk and the
// same view, and each last member's own machine says that its disk is lost, for
// good. What the source alone, or an operator, says of a loss does not count
// here: that who is still alive has had the time to answer is a part of that
// evidence. Nor does the list of members, if somebody is just coming in.
func nobodyLeft(o Observation) bool {
	if _, all := unanimous(o); !all || !o.View.Value().Authoritative {
		return false
	}
	members := o.lastMembers()
	return len(members) > 0 && !members.any(func(m lastMember) bool { return !m.wiped() })
}

// goneFromSource says that a source which can prove it says that the member's
// machine is gone, and its disk with it.
func goneFromSource(o Observation, m cluster.Member) bool {
	return leftSource(o, m) && !mayBeAmong(o, m, o.View.Value().Left)
}

// leftSource says that a source which can prove it does not count the member's
// machine in any more: the keeper may replace it, whether it is gone or not.
func leftSource(o Observation, m cluster.Member) bool {
	return o.View.Value().Authoritative && !mayBeAmong(o, m, o.View.Value().Peers)
}

// mayBeAmong says that one of the machines is the member's, or may be. One of the
// same name at another address, or of another name at the same address, may be
// the same machine with its data: it must say what it holds before we conclude.
func mayBeAmong(o Observation, m cluster.Member, machines []cluster.Peer) bool {
	for _, p := range machines {
		u := p.PeerURL(o.Self.Scheme)
		here, same := m.Listens(u), p.Name == m.Name
		switch {
		case p.State == cluster.Terminated || !here && !same:
		case here && (same || m.Name == ""):
			return true
		case !holdsAnother(o, u, m.ID):
			return true
		}
	}
	return false
}

// holdsAnother says that the agent at that address answers for its disk, and
// that it is not the member's.
func holdsAnother(o Observation, peerURL string, id cluster.MemberID) bool {
	return slices.ContainsFunc(o.answers(), func(r cluster.Report) bool {
		return cluster.SameURL(r.PeerURL, peerURL) && (r.Disk.State == cluster.DiskEmpty || r.Disk.State != cluster.DiskUnread && r.Disk.MemberID != id)
	})
}

// HoldsEpoch reports that the disk has data of the current epoch.
func HoldsEpoch(o Observation, d cluster.Disk) bool {
	return d.State == cluster.DiskData && d.Stamp != nil && holdsEpoch(o, d)
}
