package losses

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// TestTakeoverReplacesCheckedEpoch: the epoch after the quarantined data's had all of its writes.
// A takeover then replaces that epoch with one from a shorter log.
func TestTakeoverReplacesCheckedEpoch(t *testing.T) {
	recovered := func(e cluster.Epoch, index, takeovers uint64) cluster.Charter {
		return cluster.Charter{Epoch: e, Takeovers: takeovers, Seed: cluster.Seed{Kind: cluster.SeedSurvivor, Member: 9, Term: 2, Index: index}}
	}
	scopeIn := func(c cluster.Charter) scope {
		return scopeOf(plan.Observation{Ledger: plan.Ledger{Charter: cluster.Known(c)}})
	}
	for name, row := range map[string]struct {
		data   cluster.Epoch
		then   cluster.Charter
		losses int
	}{
		"the same epoch number":        {1, recovered(2, 17, 1), 1},
		"a number before the data's":   {3, recovered(2, 17, 1), 1},
		"the takeover has every write": {1, recovered(2, 46, 1), 0},
	} {
		t.Run(name, func(t *testing.T) {
			dir, first := t.TempDir(), recovered(row.data+1, 46, 0)
			disk := cluster.Disk{State: cluster.DiskData, MemberID: 1, Term: 2, Index: 46, Stamp: &cluster.Stamp{Epoch: row.data}}
			if err := node.WriteJSON(filepath.Join(dir, noteFile), note{Disk: disk}); err != nil {
				t.Fatal(err)
			}
			ls := New(node.New(node.Config{Name: "a", DataDir: t.TempDir()}), Parts{Journal: func(context.Context, cluster.Loss) error { return nil }})
			if err := ls.check(t.Context(), dir, first); err != nil || len(ls.All()) > 0 {
				t.Fatalf("before the takeover: %v, %v", ls.All(), err)
			}
			if scopeIn(first) == scopeIn(row.then) {
				t.Error("the takeover starts no new check")
			}
			if err := ls.check(t.Context(), dir, row.then); err != nil || len(ls.All()) != row.losses {
				t.Errorf("after the takeover: %v, %v; want %d losses", ls.All(), err, row.losses)
			}
		})
	}
}
