package backups

import (
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// Another leader has pruned all but the newest snapshot. Retention is raised only afterwards.
func TestRaisedRetention(t *testing.T) {
	for kept, notices := range map[int]int{1: 0, 3: 1} {
		dir, _ := storefixture.Write(t, "3.7.3", false, nil)
		st, err := store.Open(t.Context(), "file://"+dir, "test")
		if err != nil {
			t.Fatal(err)
		}
		defer st.Close()
		bs := bare(t, node.Config{Cluster: "test"}, Parts{Vault: node.Vault{Store: st}})
		bs.SetRetention(plan.Retention{Last: kept})
		all, _, err := bs.catalog.Relist(t.Context())
		if err == nil {
			err = backup.Prune(t.Context(), bs.Sealed(), all[1:])
		}
		bs.SetRetention(plan.Retention{Last: 10})
		if err == nil {
			_, _, err = bs.catalog.Relist(t.Context())
		}
		if got := noticesOf(bs.Node); err != nil || len(got) != notices {
			t.Errorf("with %d kept before: notices %q, error %v", kept, got, err)
		}
	}
}
