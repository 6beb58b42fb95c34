package cluster

// LineagePath is where the built-in etcd serves its Lineage as JSON, on the client port.
const LineagePath = "/quorate/lineage"

// ProxyHeader marks the requests that `quorate proxy` passes on. The built-in etcd gives them no more than a client's role.
const ProxyHeader = "quorate-proxy"

// Lineage places an etcd cluster among the epochs of a quorate cluster. Each restore
// gives etcd a new cluster ID and keeps the identity.
type Lineage struct {
	ClusterID ClusterID `json:"cluster_id"`
	Identity  string    `json:"identity"` // Charter.Identity; empty: unknown
	Epoch     Epoch     `json:"epoch"`
}

// Lineage is that of the etcd cluster that runs on the stamped data.
func (s Stamp) Lineage(id ClusterID) Lineage {
	return Lineage{ClusterID: id, Identity: s.Charter.Identity(), Epoch: s.Epoch}
}

// Succeeds reports that l is a later epoch of the same cluster.
func (l Lineage) Succeeds(earlier Lineage) bool {
	return l.Identity != "" && l.Identity == earlier.Identity && l.Epoch > earlier.Epoch
}
