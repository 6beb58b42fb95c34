package agent

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// Several nodes offer a bootstrap record at once. Only the one whose record is stored has begun the epoch.
// The others have not failed, so they start their etcd without a pause.
func TestOneNodeJournalsTheBootstrap(t *testing.T) {
	st, err := store.Open(t.Context(), "file://"+t.TempDir(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	for _, name := range []string{"a", "b"} {
		a := newAgent(Options{Name: name, DataDir: t.TempDir(), Settings: plan.Settings{Cluster: "test", HasStore: true}},
			Parts{Log: slog.New(slog.DiscardHandler), Store: st, Offers: &etcd.Offers{}})
		c := cluster.Charter{Cluster: "test", Epoch: 1, Nonce: name, Token: name, By: name, At: time.Now(), Seed: cluster.Seed{Kind: cluster.SeedEmpty},
			Founders: []cluster.Founder{{Name: "a", PeerURL: "http://a:2380"}}}
		offer := func() {
			if err := a.act(t.Context(), plan.Observation{Now: time.Now()}, plan.Decision{Verb: plan.VerbFound, Steps: []plan.Step{plan.WriteCharter{Charter: c}}}); err != nil {
				t.Fatal(err)
			}
			a.node.Work.Wait()
		}
		offer()
		if name == "b" {
			offer() // as if it had heard of a's record between its observation and its step
		}
	}
	entries, err := ledger.Open(st, "test").RecentJournal(t.Context(), 10)
	if err != nil || len(entries) != 1 || !strings.Contains(strings.ReplaceAll(string(entries[0]), " ", ""), `"node":"a"`) {
		t.Errorf("%v: %s", err, entries)
	}
}
