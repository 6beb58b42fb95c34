package recovery

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

type heard struct{ cluster.Stored }

func (h *heard) HearStored(s cluster.Stored) { h.Stored = s }

// TestGrowingLogIsNotBroken: a segment that arrives during a search is no damage, but one behind a
// gap is. Either way the planner learns how far the log reaches.
func TestGrowingLogIsNotBroken(t *testing.T) {
	for name, row := range map[string]struct {
		late, lost uint64 // segments that arrive after the plan, and never
		broken     bool
	}{
		"it grows":              {late: 7},
		"it has a gap":          {lost: 6, broken: true},
		"it grows behind a gap": {late: 7, lost: 6, broken: true},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			ctx := t.Context()
			dir, _ := storefixture.Write(t, "3.7.3", true, nil)
			st, err := store.Open(ctx, "file://"+dir, "test")
			must(err)
			defer st.Close()
			last, err := st.Read(ctx, chain.Key(1, 1, 7))
			must(err)
			must(st.Delete(ctx, chain.Key(1, 1, row.late)))
			must(st.Delete(ctx, chain.Key(1, 1, row.lost)))

			var log strings.Builder
			var far heard
			n := node.New(node.Config{Cluster: "test", DataDir: t.TempDir(), Log: slog.New(slog.NewTextHandler(&log, nil))})
			b := &search{Recovery: New(n, Parts{Vault: node.Vault{Store: st}, Contents: &far})}
			stored := archive.New(st, "test", nil, nil)
			c, err := stored.Choose(ctx, archive.Target{}, archive.List)
			must(err)
			must(st.Put(ctx, chain.Key(1, 1, 7), last))
			why, err := b.noteReached(ctx, stored, archive.Target{}, c)
			must(err)
			if warns := strings.Contains(log.String(), "cannot be replayed"); warns != row.broken || (why != "") != row.broken || far.Index != 73 {
				t.Errorf("broken: %q; reaches index %d; log: %s", why, far.Index, &log)
			}
		})
	}
}
