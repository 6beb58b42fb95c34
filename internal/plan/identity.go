package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// This file keeps out what belongs to another cluster of the same name, or to a rival epoch.

// Screen returns l, or an unread ledger with Foreign set if l is not that of the data on d. No
// other rule therefore sees a foreign record, claim or backup.
func Screen(l Ledger, d cluster.Disk) Ledger {
	if why := cmp.Or(l.Foreign, Foreign(l.Charter.Value(), d)); why != "" {
		return Ledger{Foreign: why, Asking: l.Asking && l.Foreign != ""}
	}
	if l.Charter.Known() {
		l.Charter = cluster.Known(asKnownTo(l.Charter.Value(), d))
	}
	return l
}

// ScreenReports removes, in place, what nodes of an unrelated or later epoch say of their backups, log and key
// hashes. That epoch may have the same number as own's, so no other rule could tell. Report.Stored
// stays, because the planner only holds back a restore for it.
func ScreenReports(reports []cluster.Report, own cluster.Charter) []cluster.Report {
	for i := range reports {
		r := &reports[i]
		if !SharesHistory(*r, own) {
			r.Backup, r.Log, r.Care.Hashes, r.Lacks, r.Diverged = nil, nil, nil, "", ""
			r.StoreUse = cluster.StoreUse{}
			r.Losses = slices.DeleteFunc(slices.Clone(r.Losses), func(l cluster.Loss) bool { return l.InStore })
		}
	}
	return reports
}

// Foreign says why a ledger with this bootstrap record is not that of the data on d, or returns "".
func Foreign(c cluster.Charter, d cluster.Disk) string {
	if d.Stamp == nil || d.State == cluster.DiskEmpty || c.Epoch == 0 {
		return ""
	}
	switch asKnownTo(c, d).Place().Compare(d.Stamp.Place()) {
	case cluster.AnotherCluster, cluster.Rival, cluster.Overtaken:
		return "the data is of " + describeEpoch(d.Stamp.Charter) + ", but the ledger holds " + describeEpoch(c)
	}
	return ""
}

// lostIdentity is the identity of a cluster whose ledger was lost, by the etcd cluster of its last
// backup. It is empty if that is not known either.
func lostIdentity(id cluster.ClusterID) string {
	if id == 0 {
		return ""
	}
	return afterLoss + id.String()
}

const afterLoss = "after "

// FirstIdentity is the cluster's identity if that is its first epoch's, and otherwise empty.
func FirstIdentity(c cluster.Charter) string {
	if identity := c.Identity(); identity != cluster.UnknownIdentity && !strings.HasPrefix(identity, afterLoss) {
		return identity
	}
	return ""
}

// continuesData reports that the record continues the data on d after the ledger was lost.
func continuesData(c cluster.Charter, d cluster.Disk) bool {
	return c.Lineage != "" && c.Lineage == lostIdentity(d.ClusterID)
}

// asKnownTo gives a record the data's identity, if it continues that data after the ledger was lost.
func asKnownTo(c cluster.Charter, d cluster.Disk) cluster.Charter {
	if d.Stamp != nil && continuesData(c, d) {
		c.Lineage = d.Stamp.Charter.Identity()
	}
	return c
}

func describeEpoch(c cluster.Charter) string {
	return fmt.Sprintf("epoch %d of cluster %s with token %s", c.Epoch, cmp.Or(c.Identity(), c.Cluster), c.Token)
}

// OrderOf returns what a report's author is to the epoch of own. If its data and its ledger
// disagree, the one that is farther from own counts. Without either it is the same.
func OrderOf(r cluster.Report, own cluster.Charter) (order cluster.Order) {
	if own.Epoch == 0 {
		return cluster.Same
	}
	if r.Charter != nil {
		order = r.Charter.Place().Compare(own.Place())
	}
	if r.Disk.Stamp != nil {
		order = max(order, r.Disk.Stamp.Place().Compare(own.Place()))
	}
	return order
}

// SharesHistory reports that what r has found in its store is true of own's epoch too. A later
// epoch counts only once this node's own ledger has it, because it may be a drill's.
func SharesHistory(r cluster.Report, own cluster.Charter) bool {
	theirs := r.Charter
	if theirs == nil && r.Disk.Stamp != nil {
		theirs = &r.Disk.Stamp.Charter
	}
	if theirs != nil && theirs.Place().MayBeOvertaken(own.Place()) {
		return false
	}
	return OrderOf(r, own) <= cluster.Earlier
}

// IsKin reports that r is of own's cluster, and of no rival or overtaken epoch.
func IsKin(r cluster.Report, own cluster.Charter) bool { return OrderOf(r, own) <= cluster.Later }

// OtherCluster describes the cluster of a report that is not of this node's, or returns "". No rule
// sees such a report, so its address counts as silent.
func OtherCluster(o Observation, r cluster.Report) string {
	if r.Cluster != o.Settings.Cluster {
		return fmt.Sprintf("cluster %q", r.Cluster)
	}
	if ours, theirs := EtcdID(o), cmp.Or(r.Etcd.ClusterID, r.Disk.ClusterID); o.Settings.BackupOnly && ours != 0 && theirs != 0 && ours != theirs {
		return "etcd cluster " + theirs.String()
	}
	own := OwnCharter(o)
	if own.Epoch == 0 {
		own = stampCharter(o)
	}
	if continuesData(own, r.Disk) || r.Charter != nil && continuesData(*r.Charter, o.Disk) {
		return ""
	}
	// A cluster keeps calling the addresses of its dead members, which a new cluster may have now.
	_, listed := o.View.Value().PeerAt(o.Self.Scheme, r.PeerURL)
	isNew := o.Settings.HasLedger() && o.Ledger.Charter.Absent() && o.Disk.State == cluster.DiskEmpty
	if OrderOf(r, own) == cluster.AnotherCluster || isNew && o.View.Known() && !listed && (r.Charter != nil || r.Disk.Stamp != nil) {
		return fmt.Sprintf("another cluster that is also named %q", r.Cluster)
	}
	return ""
}

// IsOtherEtcd reports that an etcd with this cluster ID and these members is known not to be of this
// node's epoch. Member IDs tell that without local data, because they derive from the epoch's token.
func IsOtherEtcd(o Observation, id cluster.ClusterID, members []cluster.Member) bool {
	stored := o.Ledger.Checkpoint.Value().Members
	if len(stored) == 0 {
		return o.Disk.ClusterID != 0 && o.Disk.ClusterID != id
	}
	return o.Disk.ClusterID != id && !slices.ContainsFunc(members, func(m cluster.Member) bool { return listed(stored, m.ID) })
}
