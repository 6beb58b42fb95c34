package cluster

import (
	"slices"
	"time"
)

// ReplacedMembers is the member list of an etcd before it started again without its data. kubeadm's
// first member then forms a cluster of one under the same cluster ID, but a restore needs all members.
type ReplacedMembers struct {
	Members []Member  `json:"members"`
	Until   time.Time `json:"until"`
}

// Following returns c as it is to be stored in place of the earlier list. If members have gone in
// a way that no removal explains, it keeps that list.
func (c Checkpoint) Following(earlier Checkpoint) Checkpoint {
	if len(c.BackupOnly) == 0 || c.Replaced.Members != nil {
		return c
	}
	gone := 0
	for _, m := range Voters(earlier.Members) {
		if !slices.ContainsFunc(c.Members, func(n Member) bool { return n.ID == m.ID }) {
			gone++
		}
	}
	isRemoval := gone == 1 && c.Index > earlier.Index // etcd removes one member at a time, by a later entry
	if c.Replaced = earlier.Replaced; gone > 0 && !isRemoval {
		c.Replaced = ReplacedMembers{Members: earlier.Members, Until: c.At}
	}
	return c
}
