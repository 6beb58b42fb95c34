package agent

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// TestSees: a look goes on while something is unread that the decision asks for. On a
// busy machine `explain` had the empty ledger, and did not wait for the backups.
func TestSees(t *testing.T) {
	unread, none := cluster.Unknown[cluster.Backup](), cluster.Absent[cluster.Backup]()
	for name, row := range map[string]struct {
		charter cluster.Fact[cluster.Charter]
		backup  cluster.Fact[cluster.Backup]
		store   bool
		want    bool
	}{
		"the ledger is unread":                    {cluster.Unknown[cluster.Charter](), none, true, false},
		"it is empty, and the backups are unread": {cluster.Absent[cluster.Charter](), unread, true, false},
		"it is empty, and there are no backups":   {cluster.Absent[cluster.Charter](), none, true, true},
		"there is no store":                       {cluster.Absent[cluster.Charter](), unread, false, true},
		"there is a charter: backups come later":  {cluster.Known(cluster.Charter{Epoch: 1}), unread, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAgent(Options{Name: "a"}, Parts{Log: slog.New(slog.DiscardHandler)})
			o := plan.Observation{Settings: plan.Settings{HasStore: row.store}, View: cluster.Known(cluster.View{}), Disk: cluster.Disk{State: cluster.DiskData},
				Ledger: plan.Ledger{Charter: row.charter, Backups: plan.Backups{Backup: row.backup}}}
			a.node.Publish(&node.Snapshot{Observation: o})
			if got := a.sees(); got != row.want {
				t.Errorf("it sees: %t, want %t", got, row.want)
			}
		})
	}
}
