package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// volumes returns the members' own volumes, for the stored member list. A member that does not
// respond with its data keeps its entry.
func volumes(o Observation, members []cluster.Member) map[string]cluster.Volume {
	var all map[string]cluster.Volume
	answers := o.answers()
	for _, m := range members {
		v := storedVolumes(o)[m.Label()]
		if i := slices.IndexFunc(answers, func(r cluster.Report) bool { return m.Listens(r.PeerURL) && r.Disk.State == cluster.DiskData }); i >= 0 {
			v = answers[i].Disk.Volume
		}
		if v.IsRoot() {
			continue
		}
		if all == nil {
			all = map[string]cluster.Volume{}
		}
		all[m.Label()] = v
	}
	return all
}

// storedVolumes returns what the ledger says of the members' volumes. An epoch acknowledges writes
// before its first member list is stored.
func storedVolumes(o Observation) map[string]cluster.Volume {
	if o.Ledger.Checkpoint.Absent() {
		return o.Ledger.Charter.Value().Volumes
	}
	return o.Ledger.Checkpoint.Value().Volumes
}

// siteToStore returns the Kubernetes namespace's identity, for the stored member list.
func siteToStore(o Observation) string {
	return cmp.Or(o.View.Value().Site, o.Ledger.Checkpoint.Value().Site)
}

// OwnVolume returns where the cluster knows this node's data to be. The leader's agent may be heard
// before the store.
func OwnVolume(o Observation) cluster.Volume {
	k, _, _ := o.keeper()
	return cmp.Or(storedVolumes(o)[o.Self.Name], k.Volumes[o.Self.Name])
}
