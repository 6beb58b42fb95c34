package backups

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

func TestRefusalNamesAnUnreadStore(t *testing.T) {
	st, err := store.Open(context.Background(), "mem://take-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	const unread, otherEpoch = "the store has not been read", "not known to belong to the cluster's current epoch"
	for name, row := range map[string]struct {
		ledger plan.Ledger
		want   string
	}{
		"after an outage":  {plan.Ledger{}, unread},
		"a later epoch":    {plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 2})}, otherEpoch},
		"another's ledger": {plan.Ledger{Foreign: "why"}, otherEpoch},
	} {
		bs := bare(t, node.Config{Cluster: "test"}, Parts{Vault: node.Vault{Store: st}})
		bs.Publish(&node.Snapshot{Observation: plan.Observation{Ledger: row.ledger, Etcd: cluster.Known(cluster.EtcdState{Healthy: true}),
			Disk: cluster.Disk{State: cluster.DiskData, Stamp: &cluster.Stamp{Epoch: 1}}}})
		if _, err := bs.Backup(t.Context(), control.BackupRequest{Here: true}); !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: got %v, want %q", name, err, row.want)
		}
	}
}
