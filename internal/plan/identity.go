package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// This file keeps out what belongs to another cluster of the same name, or to a rival epoch.

// Screen returns l, or an unread ledger with Foreign set if l is not that of the data on d. No
// other rule therefore sees a foreign record, claim or backup.
func Screen(l Ledger, d cluster.Disk) Ledger {
	if why := cmp.Or(l.Foreign, Foreign(l.Charter.Value(), d)); why != "" {
		return Ledger{Foreign: why}
	}
	if l.Charter.Known() {
		l.Charter = cluster.Known(asKnownTo(l.Charter.Value(), d))
	}
	return l
}

// ScreenReports removes, in place, what nodes of an unrelated epoch say of their backups, log and key
// hashes. That epoch may have the same number as own's, so no other rule could tell. Report.Stored
// stays, because the planner only holds back a restore for it.
func ScreenReports(reports []cluster.Report, own cluster.Charter) []cluster.Report {
	for i := range reports {
		r := &reports[i]
		if overtakes := r.Charter != nil && own.Place().Compare(r.Charter.Place()) == cluster.Overtaken; overtakes || !IsKin(*r, own) {
			r.Backup, r.Log, r.Care.Hashes, r.Lacks, r.Diverged = nil, nil, nil, "", ""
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
	return "after " + id.String()
}

// asKnownTo gives a record the data's identity, if it continues that data after the ledger was lost.
func asKnownTo(c cluster.Charter, d cluster.Disk) cluster.Charter {
	if d.Stamp != nil && c.Lineage != "" && c.Lineage == lostIdentity(d.ClusterID) {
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
	return OrderOf(r, own) <= cluster.Earlier
}

// IsKin reports that r is of own's cluster, and of no rival or overtaken epoch.
func IsKin(r cluster.Report, own cluster.Charter) bool { return OrderOf(r, own) <= cluster.Later }
