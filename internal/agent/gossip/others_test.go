package gossip

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/backups"
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/agent/storewatch"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// TestOthers: what an agent of another cluster says is not heard, whether it
// answers at an address that once was a member's or asks at ours. That one of the
// peers source is such a one is known, and told.
func TestOthers(t *testing.T) {
	theirs := cluster.Report{
		Cluster: "theirs", Name: "x", PeerURL: "http://b:2380", Keeper: true, Ready: true, Etcd: cluster.EtcdState{Healthy: true},
		Charter: &cluster.Charter{Cluster: "theirs", Epoch: 7, Nonce: "x"}, Members: []cluster.Member{{ID: 1, Name: "x"}},
		Lock: &cluster.Lock{Number: 3, Holder: "x"}, Roll: &cluster.Roll{Number: 3, ID: "x", Nonce: "x"}, Verdict: &cluster.Verdict{Lost: []string{"a"}, At: time.Now()},
		Backup: &cluster.Backup{Key: "x", Epoch: 7, At: time.Now()}, Stored: cluster.Stored{Epoch: 7, Index: 9},
	}
	for _, kept := range []string{"in the store", "by itself"} {
		var vault node.Vault
		if kept == "in the store" {
			st, err := store.Open(t.Context(), "mem://others-"+node.Nonce(), "test")
			if err != nil {
				t.Fatal(err)
			}
			vault.Store = st
		}
		for _, listed := range []bool{false, true} {
			peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				r := theirs
				r.At = time.Now().Round(0)
				_ = json.NewEncoder(w).Encode(r)
			}))
			defer peer.Close()
			a := listener(t, node.Config{HTTP: peer.Client(), Secure: node.Schemes{Peer: "http"}})
			if vault.Store != nil {
				a.Ledger = state.NewRemote(a.Node, vault.Store, nil)
			}
			stored := backups.New(a.Node, backups.Parts{Vault: vault, Contents: storewatch.NewContents(a.Node, vault, a.Ledger)})
			if listed {
				a.view = cluster.Known(cluster.View{Peers: []cluster.Peer{{Name: "b", Host: "b", PeerPort: 2380}}})
			}
			before := a.Ledger.Facts()
			c := &contact{peerURL: theirs.PeerURL}
			a.heard[peer.URL] = c
			a.exchange(t.Context(), peer.URL, theirs.PeerURL, c)
			a.Exchange(theirs)
			o := plan.Observation{Now: time.Now(), Settings: plan.Settings{Cluster: "test", HasStore: vault.Store != nil}}
			o.Reports, _ = a.freshReports(o.Now)
			o.Others = a.listedOthers(o.Now)
			var own cluster.Report
			stored.Observe(o)
			stored.Report(o, &own)
			if got := a.Ledger.Facts(); len(o.Reports) > 0 || !reflect.DeepEqual(got, before) || own.Backup != nil || o.Stored != (cluster.Stored{}) {
				t.Errorf("%s: it is heard: %v, %+v", kept, o.Reports, got)
			}
			if told := strings.Join(o.Others, " "); told != map[bool]string{true: `b belongs to cluster "theirs"`}[listed] {
				t.Errorf("listed %v: told of %q", listed, told)
			}
			if s := BesideOthers(control.Status{State: control.Healthy}, o); (s.State == control.Degraded) != listed {
				t.Errorf("listed %v: %s %s", listed, s.State, s.Reason)
			}
		}
	}
}

// TestAnotherOfOurName: of a cluster that was founded apart nothing is taken over,
// though it goes by our name and is epochs ahead; it is silent. A charter that does not
// tell may be ours, and one that follows ours is.
func TestAnotherOfOurName(t *testing.T) {
	ours := cluster.Charter{Cluster: "test", Epoch: 1, Nonce: "ours"}
	for _, row := range []struct {
		lineage string
		heard   bool
	}{{"theirs", false}, {"", true}, {"ours", true}} {
		a := listener(t, node.Config{})
		if err := a.Ledger.(*state.Local).RewriteCharter(t.Context(), ours); err != nil {
			t.Fatal(err)
		}
		a.Exchange(cluster.Report{
			Cluster: "test", Name: "b", PeerURL: "http://b:2380", At: time.Now().Round(0), Charter: &cluster.Charter{Cluster: "test", Epoch: 7, Nonce: "x", Lineage: row.lineage},
			Lock: &cluster.Lock{Number: 3, Holder: "x"}, Roll: &cluster.Roll{Number: 3, ID: "x", Nonce: "x"},
		})
		l := a.Ledger.Facts()
		if got := l.Charter.Value().Epoch == 7; got != row.heard || l.Roll.Known() != row.heard || l.Lock.Known() != row.heard {
			t.Errorf("lineage %q: %+v", row.lineage, l)
		}
		if row.heard && l.Charter.Value().Identity() != "ours" {
			t.Errorf("lineage %q: we are %q now", row.lineage, l.Charter.Value().Identity())
		}
		a.mu.Lock()
		if r, _ := a.freshReports(time.Now()); (len(r) == 1) != row.heard {
			t.Errorf("lineage %q: %d reports", row.lineage, len(r))
		}
		a.mu.Unlock()
	}
}
