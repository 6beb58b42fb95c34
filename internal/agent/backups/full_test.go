package backups

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

type lacking struct {
	Contents
	what string
}

func (l lacking) Lacks() string { return l.what }

// TestFullStoreIsPruned: while writes fail, the leader deletes what retention does not keep, and no more.
func TestFullStoreIsPruned(t *testing.T) {
	snapshotFails := func(bs *Backups, _ *node.Snapshot) {
		bs.noteFailure(context.Background(), errors.New("no space left on device"))
	}
	for name, row := range map[string]struct {
		keep   int
		change func(*Backups, *node.Snapshot)
		left   []int // of the three snapshots, oldest first
	}{
		"nothing fails":       {1, func(*Backups, *node.Snapshot) {}, []int{0, 1, 2}},
		"a snapshot fails":    {2, snapshotFails, []int{1, 2}},
		"retention keeps all": {3, snapshotFails, []int{0, 1, 2}},
		"log shipping fails": {1, func(_ *Backups, s *node.Snapshot) {
			s.Observation.Reports = []cluster.Report{{Log: &cluster.LogReport{Shipping: true, Failing: time.Now()}}}
		}, []int{2}},
		"a follower": {1, func(bs *Backups, s *node.Snapshot) { snapshotFails(bs, s); s.Report.Keeper = false }, []int{0, 1, 2}},
		"the pause is unread": {1, func(bs *Backups, s *node.Snapshot) {
			snapshotFails(bs, s)
			s.Observation.Ledger.Lock = cluster.Unknown[cluster.Lock]()
		}, []int{0, 1, 2}},
		"the store was rolled back": {1, func(bs *Backups, s *node.Snapshot) {
			snapshotFails(bs, s)
			bs.storeUpkeep.Contents = lacking{bs.Contents, "index 99"}
		}, []int{0, 1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			dir, manifests := storefixture.Write(t, "3.7.3", false, nil)
			synctest.Test(t, func(t *testing.T) {
				st, err := store.Open(t.Context(), "file://"+dir, "test")
				if err != nil {
					t.Fatal(err)
				}
				defer st.Close()
				bs := bare(t, node.Config{Cluster: "test"}, Parts{Vault: node.Vault{Store: st}})
				bs.SetRetention(plan.Retention{Last: row.keep})
				s := &node.Snapshot{Report: cluster.Report{Keeper: true}}
				s.Observation.Ledger.Lock = cluster.Absent[cluster.Lock]()
				row.change(bs, s)
				bs.Publish(s)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				bs.RunJobs(ctx, bs.storeUpkeep.Job())
				if n := noticesOf(bs.Node); len(n) > 0 {
					t.Errorf("notices: %q", n)
				}
			})
			for i, key := range manifests {
				if _, err := os.Stat(filepath.Join(dir, "test", key)); (err == nil) != slices.Contains(row.left, i) {
					t.Errorf("snapshot %d: %v, want %v left", i, err, row.left)
				}
			}
		})
	}
}
