package control

import "github.com/quorate/quorate/internal/cluster"

// UnsupportedEtcd names the first node whose etcd is too old, and the supported versions, or returns "".
func (s Status) UnsupportedEtcd() string {
	for _, n := range s.Nodes {
		runs, _ := cluster.ParseVersion(n.Etcd)
		if err := runs.TooOld(); err != nil {
			return "on " + n.Name + ", " + err.Error()
		}
	}
	return ""
}
