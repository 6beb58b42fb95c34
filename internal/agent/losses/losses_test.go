package losses

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

func TestRevisions(t *testing.T) {
	// Each letter is an entry: a put, a transaction, a lease grant or nothing. The first has index 11.
	effects := map[rune]raftlog.Effect{'p': raftlog.MakesRevision, 't': raftlog.MayRevise, 'l': raftlog.Writes}
	upTo := func(index uint64, revision int64) plan.Inheritance {
		return plan.Inheritance{Term: 2, Index: index, Revision: revision}
	}
	for name, row := range map[string]struct {
		log      string
		applied  uint64
		revision int64
		kept     plan.Inheritance
		want     string
	}{
		"applied puts":                  {"pp.pp", 15, 9, upTo(12, 0), "8-9"},
		"the database lags":             {"pp.pp", 11, 6, upTo(12, 0), "8-9"},
		"transactions widen the range":  {"ppttp", 15, 8, upTo(12, 0), "6-8"},
		"the restore source narrows it": {"ppttp", 15, 8, upTo(12, 7), "8-8"},
		"only elections":                {"pp...", 15, 7, upTo(12, 7), "none"},
		"only a lease":                  {"pp.l.", 15, 7, upTo(12, 7), "0-0"},
		"a later term at a lower index": {"pp", 12, 7, plan.Inheritance{Term: 1, Index: 50}, "6-7"},
		"the WAL was purged":            {"...", 13, 90, upTo(5, 4), "5-90"},
		"only restored data":            {"...", 13, 90, plan.Inheritance{Index: 10, LacksBase: true}, "1-90"},
		"purged, without a write":       {"...", 13, 4, upTo(5, 4), "none"},
	} {
		var marks []raftlog.Mark
		for i, letter := range row.log {
			marks = append(marks, raftlog.Mark{Term: 2, Index: uint64(11 + i), Effect: effects[letter]})
		}
		got := "none"
		if l, lost := revisions(marks, row.applied, row.revision, row.kept); lost {
			got = fmt.Sprint(l.FirstRevision, "-", l.LastRevision)
		}
		if got != row.want {
			t.Errorf("%s: got %s, want %s", name, got, row.want)
		}
	}
}

func TestUnreadableDataMayHoldAnything(t *testing.T) {
	if l, lost := measure(t.TempDir(), plan.Inheritance{Index: 5, Revision: 3}); !lost || !l.Uncertain || l.FirstRevision != 4 {
		t.Errorf("got %+v, %t", l, lost)
	}
}

// TestLossOutlivesItsNode: b hears of a's loss, keeps it through a restart and closes it for both.
func TestLossOutlivesItsNode(t *testing.T) {
	start := func(name, dir string) *Losses { return New(node.New(node.Config{Name: name, DataDir: dir}), Parts{}) }
	hear := func(ls *Losses, all ...cluster.Loss) (holdsLoss bool) {
		o := plan.Observation{Reports: []cluster.Report{{Losses: all}}}
		return ls.Observe(o)
	}
	loss := cluster.Loss{Node: "a", Path: "/aside/epoch-1", At: time.Now()}
	a, dir := start("a", t.TempDir()), t.TempDir()
	if !hear(a, loss) || hear(start("b", dir), a.All()...) {
		t.Error("only a is barred from starting an epoch")
	}
	b := start("b", dir)
	if closed, err := b.Acknowledge(t.Context(), "ann"); err != nil || len(closed) != 1 {
		t.Fatalf("acknowledged %v, %v", closed, err)
	}
	if hear(b, a.All()...); hear(a, b.All()...) || len(cluster.OpenLosses(start("b", dir).All())) > 0 {
		t.Error("the acknowledgement does not last")
	}
}

// TestLedgerCarriesLosses: a machine that has met no other agent learns of a loss, and of its end.
func TestLedgerCarriesLosses(t *testing.T) {
	st, err := store.Open(t.Context(), "mem://losses-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	l := ledger.Open(st, "test")
	newMachine := func() *Losses {
		newest, err := l.NewestClaim(t.Context(), 2, 1)
		if err != nil {
			t.Fatal(err)
		}
		ls := New(node.New(node.Config{Name: "d", DataDir: t.TempDir()}), Parts{Store: l})
		ls.Observe(plan.Observation{Fence: plan.Fence{Newest: cluster.Known(newest)}})
		return ls
	}
	for _, name := range []string{"a", "b", "a"} {
		if err := l.AnnounceLoss(t.Context(), cluster.Loss{Node: name, MissingIn: 2}); err != nil {
			t.Fatal(err)
		}
	}
	if closed, err := newMachine().Acknowledge(t.Context(), "ann"); err != nil || len(closed) != 2 {
		t.Fatalf("acknowledged %v, %v", closed, err)
	}
	if open := cluster.OpenLosses(newMachine().All()); len(open) > 0 {
		t.Errorf("still open: %v", open)
	}
}
