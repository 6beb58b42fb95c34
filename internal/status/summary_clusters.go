package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// OneCluster leaves out the reports of every serving etcd cluster but the teller's, whose report is the
// first. If several have quorum, it describes them.
func OneCluster(reports []cluster.Report) (kept []cluster.Report, several string) {
	var ids []cluster.ClusterID
	names, epochs := map[cluster.ClusterID][]string{}, map[cluster.ClusterID]cluster.Epoch{}
	for _, r := range reports {
		if id := r.Etcd.ClusterID; id != 0 && r.Etcd.HasQuorum() && r.Stall == "" {
			if names[id], epochs[id] = append(names[id], r.Name), r.Disk.Epoch(); len(names[id]) == 1 {
				ids = append(ids, id)
			}
		}
	}
	if len(ids) == 0 {
		return reports, ""
	}
	own := ids[0]
	if r := reports[0]; r.Charter != nil && r.Charter.Epoch == r.Disk.Epoch() && r.Successor.Epoch == 0 { // its epoch is current, with or without quorum
		own = cmp.Or(r.Disk.ClusterID, own)
	}
	others := slices.DeleteFunc(slices.Clone(reports[1:]), func(r cluster.Report) bool { return r.Etcd.ClusterID != own && names[r.Etcd.ClusterID] != nil })
	if kept = slices.Concat(reports[:1], others); len(ids) == 1 {
		return kept, ""
	}
	var each []string
	for _, id := range ids {
		slices.Sort(names[id])
		each = append(each, fmt.Sprintf("epoch %d on %s (etcd cluster %s)", epochs[id], strings.Join(names[id], ", "), id))
	}
	return kept, fmt.Sprintf("%d clusters accept writes: %s", len(ids), strings.Join(each, ", and "))
}

// BesideCluster puts OneCluster's description before any other reason.
func (s Status) BesideCluster(several string) Status {
	if several != "" {
		s.overrule(Degraded, sighting{code: CodeTwoClusters, details: []string{several}})
	}
	return s
}
