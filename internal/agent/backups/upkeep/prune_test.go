package upkeep

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// segments stores so many of one entry each, the first with index 1.
func segments(t *testing.T, st *store.Store, epoch cluster.Epoch, n uint64) {
	t.Helper()
	codec := chain.NewCodec(nil)
	end := cluster.LogEnd{Epoch: epoch, Chain: 1}
	for i := range n {
		index, term := i+1, uint64(1)
		s := chain.Segment{Header: chain.Header{Cluster: "rig", Epoch: epoch, Chain: 1, Number: i + 1, Previous: end.SHA256, Etcd: "3.7.3"},
			Entries: []*raftpb.Entry{{Term: &term, Index: &index, Type: raftpb.EntryNormal.Enum(), Data: []byte("x")}}}
		if i == 0 {
			s.Base = "b"
		}
		object, next, err := codec.Encode(s)
		if err == nil {
			err = st.Create(t.Context(), s.Key(), object)
		}
		if err != nil {
			t.Fatal(err)
		}
		end = next
	}
}

// The log goes up to the snapshots that keep theirs, with the epochs before the
// oldest one, and at most once an hour.
func TestPruneLog(t *testing.T) {
	st, err := store.Open(t.Context(), "file://"+t.TempDir(), "rig")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	for epoch := range cluster.Epoch(3) {
		segments(t, st, epoch+1, 9)
	}
	a := &Upkeep{Node: node.New(node.Config{Cluster: "rig"}), Sources: Sources{Deltas: true}}
	end := &cluster.LogReport{End: cluster.LogEnd{Epoch: 3, Chain: 1, Number: 9}}
	proven := cluster.Report{Name: "b", Proven: "p", Log: end}
	stale := cluster.Report{Name: "c", Proven: "o"} // it led ever since, so others prove
	a.Publish(&node.Snapshot{Observation: plan.Observation{Reports: []cluster.Report{proven, stale}}})
	kept := []cluster.Backup{
		{Key: "m", Epoch: 2, Revision: 1, Index: 5},
		{Key: "o", Epoch: 3, Revision: 1, Index: 1},
		{Key: "p", Epoch: 3, Revision: 2, Index: 3},
		{Key: "n", Epoch: 3, Revision: 3, Index: 8},
	}
	stored := archive.New(st, "rig", nil, nil)
	var last pruned
	left := func() string {
		t.Helper()
		var tested retention.Tested
		for _, r := range a.Latest().Observation.Reports {
			tested.WithLog = append(tested.WithLog, r.Proven)
		}
		found, err := a.surveyOf(t.Context(), retention.NewSurvey(stored, plan.Retention{Last: 1}, kept, nil, tested, nil), &last)
		if err == nil {
			err = found.Delete(t.Context(), retention.Deletion{Log: found.Decide(t.Context()).Log}, func(int) {})
		}
		if err != nil {
			t.Fatal(err)
		}
		chains, err := chain.List(t.Context(), st, 0)
		if err != nil {
			t.Fatal(err)
		}
		var s []string
		for _, c := range chains {
			s = append(s, fmt.Sprintf("%d: %d-%d", c.Epoch, c.First(), c.Last()))
		}
		return strings.Join(s, ", ")
	}
	if got := left(); got != "2: 6-9, 3: 4-9" { // of epoch 3 from the proven one on
		t.Errorf("left %s", got)
	}
	a.Publish(&node.Snapshot{Observation: plan.Observation{Reports: []cluster.Report{{Log: &cluster.LogReport{End: cluster.LogEnd{Epoch: 3, Chain: 1, Number: 10}}}}}})
	if got := left(); got != "2: 6-9, 3: 4-9" {
		t.Errorf("at once again, left %s", got)
	}
	last.at = time.Now().Add(-2 * logPruneGap)
	if got := left(); got != "2: 6-9, 3: 9-9" {
		t.Errorf("an hour later, and nothing proven, left %s", got)
	}
	last.at = time.Now().Add(-2 * logPruneGap)
	kept = slices.Delete(kept, 0, 1)
	if got := left(); got != "2: 6-9, 3: 9-9" {
		t.Errorf("without new log, left %s", got)
	}
}

// An upload that was cut short leaves an object without a manifest: it goes once a day
// has passed in the store, and nobody looks more often than that.
func TestSweep(t *testing.T) {
	dir := t.TempDir()
	st, err := store.Open(t.Context(), "file://"+dir, "rig")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	keys := map[string]string{"old": "a", "older": "b", "of today": "c"}
	for what, letter := range keys {
		keys[what] = "backups/0000000001/20261201T000000Z-1-" + strings.Repeat(letter, 16) + ".db.zst"
		if err := st.Create(t.Context(), keys[what], []byte("half")); err != nil {
			t.Fatal(err)
		}
	}
	ages := func(what string) {
		old := time.Now().Add(-48 * time.Hour)
		if err := os.Chtimes(filepath.Join(dir, "rig", keys[what]), old, old); err != nil {
			t.Fatal(err)
		}
	}
	var last pruned
	for _, want := range []int{2, 2} {
		ages("old")
		last.sweep(t.Context(), st, slog.New(slog.DiscardHandler))
		if left, err := st.List(t.Context(), "backups/"); err != nil || len(left) != want {
			t.Errorf("left are %v, %v; want %d", left, err, want)
		}
		keys["old"] = keys["older"]
	}
}
