package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Whoever moves only member/, as for plain etcd, leaves the stamp behind. Member IDs differ in every
// epoch, so a member list tells which epoch the data is of.

// stampRemedy is for such data if no member list tells.
const stampRemedy = "if only member/ was moved here, also copy the quorate*.json files that were beside it"

// LostStamp returns the bootstrap record of this member's data, if that has lost its stamp. An
// adopted cluster's data may never have had one; see claimData.
func LostStamp(o Observation) (c cluster.Charter, found bool) {
	if o.Disk.State != cluster.DiskData || o.Disk.Stamp != nil || o.Disk.Term <= 1 { // a restore by hand has term 1
		return c, false
	}
	isOwn := func(m cluster.Member) bool { return m.ID == o.Disk.MemberID && m.Name == o.Self.Name }
	switch k, led, _ := o.keeper(); {
	case led && k.Disk.Stamp != nil:
		c, found = k.Disk.Stamp.Charter, k.Etcd.ClusterID == o.Disk.ClusterID && slices.ContainsFunc(k.Members, isOwn)
	case o.Ledger.Charter.Known():
		stored := o.Ledger.Checkpoint.Value()
		c, found = o.Ledger.Charter.Value(), !stored.Copied && slices.ContainsFunc(stored.Members, isOwn)
	}
	return c, found && !hasLived(c)
}
