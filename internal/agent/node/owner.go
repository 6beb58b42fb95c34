package node

import "github.com/quorate/quorate/internal/cluster"

// Owner is part of a state file, and names the cluster that its findings are about. A node without
// data cannot tell that it was given another cluster's store, so it must forget them afterwards.
type Owner struct {
	Identity string `json:"identity,omitempty"` // empty: not known
}

// Becomes notes that the node now belongs to c's cluster. It reports whether that is another one.
func (o *Owner) Becomes(c cluster.Charter) (another bool) {
	now := c.Place()
	another = cluster.Place{Identity: o.Identity}.Compare(now) == cluster.AnotherCluster
	if now.Identity != "" {
		o.Identity = now.Identity
	}
	return another
}
