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

// StoreOwner is the Owner of what a node knows of the backups and the stored log. That also ends
// with an overtaken or rival epoch, because the next one may have the same number.
type StoreOwner struct {
	Owner
	// These are zero in the files of earlier releases.
	Epoch     cluster.Epoch `json:"owner_epoch,omitempty"`
	Takeovers uint64        `json:"owner_takeovers,omitempty"`
	Nonce     string        `json:"owner_nonce,omitempty"`
}

// Becomes notes that the node is now in c's epoch. It reports whether its knowledge is void.
func (o *StoreOwner) Becomes(c cluster.Charter) (void bool) {
	before := cluster.Place{Takeovers: o.Takeovers, Epoch: o.Epoch, Nonce: o.Nonce}
	was := before.Compare(c.Place())
	if c.Epoch > 0 {
		o.Epoch, o.Takeovers, o.Nonce = c.Epoch, c.Takeovers, c.Place().Nonce
	}
	return o.Owner.Becomes(c) || was == cluster.Overtaken || was == cluster.Rival || before.MayBeOvertaken(c.Place())
}
