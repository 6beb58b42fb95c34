package control

import "github.com/quorate/quorate/internal/cluster"

// unsupportedEtcds are the nodes whose etcd is too old.
func (s Status) unsupportedEtcds() (all []sighting) {
	for _, n := range s.Nodes {
		runs, _ := cluster.ParseVersion(n.Etcd)
		if err := runs.TooOld(); err != nil {
			all = append(all, onNode(n, CodeEtcdUnsupported, err.Error(), "on "+n.Name+", "+err.Error()))
		}
	}
	return all
}
