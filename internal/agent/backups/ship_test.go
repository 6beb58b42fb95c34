package backups

import (
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/ship"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// lackingStore is a store that once reached farther than it does now.
type lackingStore struct {
	Contents
	once cluster.Stored
}

func (lackingStore) Lacks() string              { return "it is an old copy" }
func (s lackingStore) Farthest() cluster.Stored { return s.once }

// A shipper that has continued the log from an older snapshot asks for no new one. The alarm
// must end all the same, without taking snapshots for ever when none can end it.
func TestLackWantsSnapshot(t *testing.T) {
	var o plan.Observation
	o.Ledger.Charter = cluster.Known(cluster.Charter{Epoch: 2})
	o.Etcd = cluster.Known(cluster.EtcdState{Healthy: true, Applied: 10})
	for name, row := range map[string]struct {
		once cluster.Stored
		want bool
	}{
		"etcd holds what was lost":      {cluster.Stored{Epoch: 2, Index: 10}, true},
		"it was of an earlier epoch":    {cluster.Stored{Epoch: 1, Index: 99}, true},
		"etcd has not applied it":       {cluster.Stored{Epoch: 2, Index: 11}, false},
		"it was of a later epoch still": {cluster.Stored{Epoch: 3, Index: 1}, false},
	} {
		for _, shipper := range []*shipping{nil, {Shipper: ship.New(ship.Parts{})}} {
			bs := bare(t, node.Config{Name: "a"}, Parts{})
			bs.Contents, bs.stores.shipping = lackingStore{bs.Contents, row.once}, shipper
			if got := bs.fullWanted(o); got != row.want {
				t.Errorf("%s, with a shipper %v: a snapshot is wanted: %v", name, shipper != nil, got)
			}
		}
	}
}
