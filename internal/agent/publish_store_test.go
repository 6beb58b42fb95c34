package agent

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

type failingBook struct{ state.Book }

func (failingBook) Trouble() (string, time.Time) { return "no such directory", time.Unix(1, 0) }

func TestReportStore(t *testing.T) {
	leader := plan.Observation{Etcd: cluster.Known(cluster.EtcdState{Healthy: true, Leader: 1, MemberID: 1}), Members: cluster.Known([]cluster.Member{{ID: 1}})}
	for name, c := range map[string]struct {
		o                   plan.Observation
		forCluster, forNode string
	}{
		"the leader":                {o: leader, forCluster: "no such directory"},
		"a node without the ledger": {forNode: "no such directory"},
		"a node that has read it":   {o: plan.Observation{Ledger: plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 1})}}},
	} {
		var r cluster.Report
		(&Agent{book: failingBook{}}).reportStore(c.o, &r)
		if r.Care.Store != c.forCluster || r.LastError != c.forNode {
			t.Errorf("%s reports %q for the cluster and %q for itself", name, r.Care.Store, r.LastError)
		}
	}
}

func (b failingBook) LedgerTrouble() string { why, _ := b.Trouble(); return why }
