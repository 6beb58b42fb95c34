package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// TestRecoverPreviewKnowsDamage: the store has snapshots at revisions 1, 20 and 34, and seven segments up to index 73.
func TestRecoverPreviewKnowsDamage(t *testing.T) {
	const whole, broken = "index 73 (revision 64) or later, not verified", "index 55 (revision 46) or later, not verified"
	survivor := []plan.Stake{{Name: "d", Holds: true, Index: 73}}
	read := cluster.Known(cluster.Backup{Key: "read", Epoch: 1, Log: cluster.LogEnd{Number: 4, Index: 46}})
	for name, row := range map[string]struct {
		snapshots []int  // that are marked
		segment   uint64 // that is damaged and marked
		named     bool   // the oldest snapshot
		found     plan.Backups
		s         plan.Stakes
		wants     []string
		lacks     string
	}{
		"a survivor":              {found: plan.Backups{Backup: cluster.Known(cluster.Backup{}), Outdone: true}, s: plan.Stakes{Members: survivor}, wants: []string{whole + ": as far as the log of d"}, lacks: "DAMAGED"},
		"a survivor, and a gap":   {segment: 6, s: plan.Stakes{Members: survivor}, wants: []string{broken + ": 18 entries fewer", "DAMAGED: the stored log has a gap"}, lacks: "index 73 (revision 64)"},
		"no survivor, and a gap":  {segment: 6, wants: []string{broken, "(revision 46) is gone"}, lacks: "index 73"},
		"an earlier gap":          {segment: 2, wants: []string{whole}, lacks: "DAMAGED"},
		"the newest snapshot":     {snapshots: []int{2}, wants: []string{"(revision 20), and the log", whole, "-34-", "cannot be restored"}, lacks: "(revision 34)"},
		"every snapshot":          {snapshots: []int{0, 1, 2}, wants: []string{"none of this epoch", "DAMAGED"}, lacks: "is restored"},
		"a gap after a named one": {named: true, segment: 3, wants: []string{"DAMAGED: the stored log has a gap"}, lacks: "DAMAGED: backups"},
		"the named snapshot":      {named: true, snapshots: []int{0}, wants: []string{"DAMAGED: backups/"}, lacks: "gap"},
		"the agent has read it":   {found: plan.Backups{Backup: read}, s: plan.Stakes{Backup: read}, wants: []string{"newest backup: read"}, lacks: "not verified"},
		"it is of an ended epoch": {s: plan.Stakes{Epoch: 2}, wants: []string{"none of this epoch"}, lacks: "index 73"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, manifests := storefixture.Write(t, "3.6.0", true, nil)
			st, err := archive.Open(t.Context(), config.Stored{Place: config.Place{Store: "file://" + dir, Cluster: "test"}})
			must(t, err)
			defer st.Close()
			marks := map[string]bool{}
			for _, i := range row.snapshots {
				marks[manifests[i]] = true
			}
			if key := chain.Key(1, 1, row.segment); row.segment > 0 {
				must(t, st.Put(t.Context(), key, []byte("x")))
				marks[key] = true
			}
			must(t, st.MarkDamage(t.Context(), marks))
			r, err := st.Ranges(t.Context(), archive.RangeOptions{})
			must(t, err)
			agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				_ = json.NewEncoder(w).Encode(control.Restorable{Snapshots: r.Snapshots, Gaps: r.Gaps})
			}))
			defer agent.Close()

			var out strings.Builder
			listed, err := st.Backups(t.Context(), &out)
			must(t, err)
			c := recoverCmd{Target: targetAt(t, agent.Listener.Addr().String())}
			if row.named {
				c.Backup = manifests[0]
			}
			row.s.Epoch = max(1, row.s.Epoch)
			c.show(&out, c.withStored(t.Context(), &out, row.found, row.s), time.Now(), listed)
			for _, want := range row.wants {
				if !strings.Contains(out.String(), want) || strings.Contains(out.String(), row.lacks) {
					t.Errorf("want %q without %q in:\n%s", want, row.lacks, &out)
				}
			}
		})
	}
}
