package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// A departure is a start of etcd that could give copied disks a quorum of their own. The originals
// may still continue from the same point, so it needs the same permit as a new epoch. Reverted disks
// depart too if they cannot end their epoch, as on an operator's start order.

// reverted reports that a quorum of the voters lacks committed entries, and that no other voter can
// have them. Those disks lose their votes, because they would repeat terms and revisions. A recovery
// starts the next epoch from their logs.
func reverted(o Observation) bool {
	voters, behind, atHome := 0, 0, false
	for _, m := range o.lastMembers() {
		if m.vote != isVoter {
			continue
		}
		voters++
		switch {
		case m.disk == diskCurrent, m.disk == diskSilent, slices.ContainsFunc(o.Strangers, m.Listens):
			return false
		case m.disk == diskBehind && !m.givenUp:
			behind, atHome = behind+1, atHome || m.Listens(m.holder.PeerURL)
		}
	}
	canMeet := atHome || voters == 1 && o.Process.Twin == "" // else only an operator can tell them from copies
	return behind >= cluster.Quorum(voters) && canMeet && o.Settings.HasLedger() && !o.cannotAskOriginals() && max(o.Stored.Epoch, newestStamp(o).Epoch) <= o.epoch()
}

// revertedWithoutLedger reports that the disks are behind a store that has lost only its ledger. The
// bootstrap record must be written again before the epoch can end.
func revertedWithoutLedger(o Observation) bool {
	return o.Ledger.Charter.Absent() && o.Ledger.Backup.Value().Epoch == o.Disk.Epoch() && reverted(withLedgerFromDisks(o))
}

// astray reports that this node's stopped member is among reverted or copied disks that could form
// a quorum, and that no original disk responds. Unresponsive members may be such disks too.
func astray(o Observation) bool {
	if !o.Settings.HasLedger() || o.Process.Running || o.Disk.State != cluster.DiskData || o.Disk.Epoch() < o.epoch() || o.quorumLives() {
		return false
	}
	o = withLedgerFromDisks(o)
	voters, doubtful, self := 0, 0, false
	for _, m := range o.lastMembers() {
		if m.vote != isVoter {
			continue
		}
		voters++
		switch {
		case m.disk == diskDamaged:
		case m.holds() && (m.disk == diskBehind || m.holder.Disk.Copied || o.inAnotherNamespace()):
			doubtful, self = doubtful+1, self || m.holder.PeerURL == o.Self.PeerURL
		case m.disk == diskCurrent, slices.ContainsFunc(o.Strangers, m.Listens):
			return false
		case m.disk == diskSilent:
			doubtful++
		}
	}
	return self && doubtful >= cluster.Quorum(voters)
}

// isDeparture reports that only the permit keeps this node from a departure.
func isDeparture(o Observation) bool {
	if !astray(o) {
		return false
	}
	_, held := yieldElection(o)
	return !held
}

// VetoedCopy reports that a running original has answered this node's departure. Its disk then
// counts as a copy, also when the store that showed it cannot be read or is emptied.
func VetoedCopy(o Observation) bool {
	return slices.ContainsFunc([]Fence{o.Fence, o.Copy.Claims}, func(f Fence) bool { return f.Departed && f.Veto.Epoch == o.Disk.Epoch() })
}

// MayNameHolders reports that an operator may declare members lost that respond with their data,
// because that data may be a copy, or forms no quorum. The next epoch still starts from the longest log.
func MayNameHolders(o Observation) bool { return Scattered(o) || astray(o) || deadlocked(o) }
