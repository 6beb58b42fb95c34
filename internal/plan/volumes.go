package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// volumes returns where the members' data is, for the stored member list. An entry changes only when
// its member serves from elsewhere: before that, the agent may be looking at an old copy.
func volumes(o Observation, members []cluster.Member) map[string]cluster.Volume {
	var all map[string]cluster.Volume
	answers := o.answers()
	for _, m := range members {
		v := listOrRecord(o).Volumes[m.Label()]
		if i := slices.IndexFunc(answers, func(r cluster.Report) bool { return m.Listens(r.PeerURL) && r.Disk.State == cluster.DiskData }); i >= 0 && (v.IsRoot() || answers[i].Etcd.HasQuorum()) {
			v = answers[i].Disk.Volume
		}
		if v.Mount == "" {
			continue
		}
		if all == nil {
			all = map[string]cluster.Volume{}
		}
		all[m.Label()] = v
	}
	return all
}

// OwnVolume returns where the cluster knows this node's data to be. The leader's agent may be heard
// before the store.
func OwnVolume(o Observation) cluster.Volume {
	k, _, _ := o.keeper()
	return cmp.Or(listOrRecord(o).Volumes[o.Self.Name], k.Volumes[o.Self.Name])
}

// NeedsDataOf reports that data with this stamp, in another directory of this machine, is this member's,
// and that the cluster cannot do without it. A quorum would replace the member and lose nothing.
func NeedsDataOf(o Observation, s cluster.Stamp) bool {
	lacksEntries := o.Disk.State == cluster.DiskEmpty || o.Disk.Index < knownCommit(o)
	return lacksEntries && s.Name == o.Self.Name && holdsEpoch(o, cluster.Disk{Stamp: &s}) && !o.quorumLives() &&
		o.lastMembers().any(func(m lastMember) bool { return m.Listens(o.Self.PeerURL) && !m.givenUp })
}
