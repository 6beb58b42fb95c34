package backups

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/agent/storewatch"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// An agent has just started, hears of the newest snapshot from b, and becomes the leader's.
func TestWhereASnapshotIs(t *testing.T) {
	const own, other = "mem://places", "file:///mnt/b"
	uses := func(name string, backupIn ...string) cluster.StoreUse {
		return cluster.StoreUse{Name: name, BackupIn: backupIn}
	}
	for name, row := range map[string]struct {
		b                 cluster.StoreUse
		before            string // the store of this node's last agent
		holds             bool
		differs, vanished bool
	}{
		"one store":                           {b: uses(own, own), before: own, holds: true},
		"one store under two names":           {b: uses(other, other), before: own, holds: true},
		"this node has a new spelling":        {b: uses(other, other), before: other, holds: true},
		"this node has moved":                 {b: uses(other, other), before: other, differs: true},
		"b has moved":                         {b: uses(other, other), before: own, differs: true},
		"both have moved":                     {b: uses(own, other), before: other},
		"it is deleted":                       {b: uses(own, own), before: own, vanished: true},
		"it is deleted under two names":       {b: uses(other, other, own), before: own, vanished: true},
		"b is older":                          {before: own, holds: true},
		"b is older, and this node has moved": {before: other},
		"b is older, and it is deleted":       {before: own, vanished: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			st, err := store.Open(t.Context(), own, "test")
			if err != nil {
				t.Fatal(err)
			}
			defer st.Close()
			b := cluster.Backup{Key: "backups/0000000001/" + node.Nonce() + ".json", Epoch: 1, At: time.Now().Add(-time.Minute)}
			n, vault := node.New(node.Config{Cluster: "test", Name: "a", DataDir: t.TempDir()}), node.Vault{Store: st}
			err = node.WriteJSON(n.Path("stored.json"), struct {
				Store string `json:"store"`
			}{row.before})
			if err == nil && row.holds {
				err = st.Create(t.Context(), b.Key, []byte("{}"))
			}
			if err != nil {
				t.Fatal(err)
			}
			bs := New(n, Parts{Vault: vault, Contents: storewatch.NewContents(n, vault, state.NewLocal(n, nil))})
			bs.SetRetention(plan.Retention{Last: 3})
			o := plan.Observation{Ledger: plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 1})}, Reports: []cluster.Report{{Name: "b", Backup: &b, StoreUse: row.b}}}
			bs.Observe(o)
			go bs.catalog.watchPlaces(t.Context())
			time.Sleep(5 * time.Second) // of the bubble's clock
			bs.SetCatalog(t.Context(), nil)
			var r cluster.Report
			bs.Report(o, &r)
			differs, vanished := r.StoreUse.Differs(row.b), strings.Contains(bs.NoticeOf(vanishedSubject), "vanished")
			if differs != row.differs || vanished != row.vanished || (bs.lastChoices(o) != nil) != row.differs {
				t.Errorf("%s: differs %v, vanished %v, last choices %v", name, differs, vanished, bs.lastChoices(o))
			}
		})
	}
}
