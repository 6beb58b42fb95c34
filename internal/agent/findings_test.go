package agent

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/fence"
	"github.com/quorate/quorate/internal/agent/losses"
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/storewatch"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// TestFindingsOfAnotherCluster: an empty node runs on staging's store, and is then given its own.
func TestFindingsOfAnotherCluster(t *testing.T) {
	st, err := store.Open(t.Context(), "mem://findings-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	dir := t.TempDir()
	saved := map[string]any{"identity": "staging", "stranger": true, "veto": cluster.ClaimEntry{Kind: cluster.ClaimVeto, Quorum: true},
		"losses": []cluster.Loss{{Node: "x"}}, "epoch": 5}
	for identity, kept := range map[string]bool{"staging": true, "production": false} {
		for _, name := range []string{fence.StateFiles[0], losses.StateFiles[0], storewatch.StateFiles[0]} {
			if err := node.WriteJSON(filepath.Join(dir, name), saved); err != nil {
				t.Fatal(err)
			}
		}
		a := newAgent(Options{Name: "a", DataDir: dir}, Parts{Store: st})
		o := a.withEpoch(plan.Observation{Now: time.Now(), Ledger: plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 1, Nonce: identity})}})
		for what, has := range map[string]bool{"veto": o.Fence.Veto.Quorum, "stranger": o.Sight.Stranger, "loss": len(a.losses.All()) > 0, "stored": o.Stored.Epoch == 5} {
			if has != kept {
				t.Errorf("on the store of %s, the saved %s counts: %t", identity, what, has)
			}
		}
	}
}
