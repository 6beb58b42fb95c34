package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// A departure is a start of etcd that could give reverted or copied disks a quorum of their own.
// They would continue the epoch from a point that the stored history has passed, or that the
// originals still continue from. It therefore needs the same permit as a new epoch.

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
		case m.holds() && (m.disk == diskBehind || m.holder.Disk.Copied || o.inAnotherSite()):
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

// inAnotherSite reports that the members last ran in another Kubernetes cluster or namespace.
func (o Observation) inAnotherSite() bool {
	here, theirs := o.View.Value().Site, o.Ledger.Checkpoint.Value().Site
	return here != "" && theirs != "" && here != theirs
}

// MayNameHolders reports that an operator may declare members lost that respond with their data,
// because that data may be a copy, or forms no quorum. The next epoch still starts from the longest log.
func MayNameHolders(o Observation) bool { return Scattered(o) || astray(o) || deadlocked(o) }
