package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Remember gives the facts of a lost ledger the charter under which an operator's
// word on that cluster is to be written: the newest that a disk is stamped with, or one
// that names every machine that is listed, each of which may hold the cluster's data.
// From there on all is as if it had been there. Where the ledger has its charter, or
// nothing tells of a cluster, the facts are as they were.
func Remember(o Observation) Observation {
	l, stamped := o.Ledger, newestStamp(o)
	stub := l.Charter.Value().Seed.Kind == cluster.SeedLost && len(l.Charter.Value().Founders) == 0 // a crash has cut its return short
	switch {
	case l.Charter.Known() && stamped.Epoch > o.epoch(): // a store that went back
	case !l.Charter.Absent() && !stub, l.Backup.Unknown(), l.Backup.Absent() && stamped.Epoch == 0 && !stub:
		return o
	}
	// No next epoch may have a number that a backup has: the older one would be the newest.
	c := cluster.Charter{Cluster: o.Settings.Cluster, Epoch: max(o.epoch()+1, l.Backup.Value().Epoch), Seed: cluster.Seed{Kind: cluster.SeedLost},
		By: o.Self.Name, At: o.Now, Reason: "the ledger was lost", Nonce: o.Nonce, Lineage: cmp.Or(l.Charter.Value().Identity(), stamped.Identity(), lostIdentity(l.Backup.Value().ClusterID), o.Nonce)}
	c.Size = cmp.Or(l.Charter.Value().Size, stamped.Size)
	for _, p := range o.View.Value().Peers {
		c.Founders = append(c.Founders, cluster.Founder{Name: p.Name, PeerURL: p.PeerURL(o.Self.Scheme)})
	}
	if stamped.Epoch >= c.Epoch {
		c = stamped
	}
	if l.Charter.Absent() { // nobody has looked whether it is good
		o.Ledger.Backup = cluster.Unknown[cluster.Backup]()
	}
	o.Ledger.Charter = cluster.Known(c)
	return o
}

// Unheard is why an operator's word has to wait on a cluster whose charter nobody knows,
// and no disk that answers: a listed machine is silent, and not among the lost. Its data
// would be of no charter.
func Unheard(o Observation, lost []string) string {
	c := o.Ledger.Charter.Value()
	switch {
	case c.Seed.Kind != cluster.SeedLost:
		return ""
	case len(c.Founders) == 0:
		return "discovery does not list any machines"
	}
	for _, f := range c.Founders {
		if _, answers := o.reportAt(f.PeerURL); !answers && !cluster.SameURL(f.PeerURL, o.Self.PeerURL) && !slices.Contains(lost, f.Name) {
			return f.Name + " is unresponsive and may hold the cluster's data: wait for it, or name it with --lost if it will never return"
		}
	}
	return ""
}

// newestStamp is the newest charter that data of our cluster is stamped with.
func newestStamp(o Observation) (newest cluster.Charter) {
	for _, r := range o.answers() {
		if s := r.Disk.Stamp; r.Disk.State == cluster.DiskData && s != nil && s.Cluster == o.Settings.Cluster && s.Epoch > newest.Epoch && IsKin(r, OwnCharter(o)) {
			newest = s.Charter
		}
	}
	return newest
}
