package backups

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// TestFirstTipIsRetried: after a store failure the tip is read again, until that succeeds or our
// etcd has had quorum. TipRead does not wait for that.
func TestFirstTipIsRetried(t *testing.T) {
	for _, quorum := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			st, err := store.Open(t.Context(), "file://"+dir, "rig")
			if err != nil {
				t.Fatal(err)
			}
			a := bare(t, node.Config{Cluster: "rig"}, Parts{Vault: node.Vault{Store: st}})
			a.Publish(&node.Snapshot{Observation: plan.Observation{Settings: plan.Settings{Cluster: "rig"},
				Disk: cluster.Disk{State: cluster.DiskData, Stamp: &cluster.Stamp{Cluster: "rig", Epoch: 1}}}})
			segments(t, st, 1, 3)
			defer st.Close()
			if err := errors.Join(os.Rename(dir, dir+".away"), os.WriteFile(dir, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
			go a.readFirstTips(t.Context())
			time.Sleep(time.Minute + tipRetry/2)
			if !a.TipRead() || a.Contents.Farthest().Index != 0 {
				t.Errorf("while the store fails: read %v, %+v", a.TipRead(), a.Contents.Farthest())
			}
			synctest.Wait()
			if err := errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)); err != nil {
				t.Fatal(err)
			}
			want := uint64(3)
			if quorum {
				a.Observe(plan.Observation{Etcd: cluster.Known(cluster.EtcdState{Healthy: true, Leader: 1})})
				want = 0
			}
			time.Sleep(tipRetry)
			if got := a.Contents.Farthest().Index; got != want {
				t.Errorf("with quorum %v the store reaches index %d, want %d", quorum, got, want)
			}
		})
	}
}

// TestDivergenceIsKept: the store's last entries agree with the leader's again, because a follower
// has added them. The earlier difference still decides.
func TestDivergenceIsKept(t *testing.T) {
	const differs = "entry 21 differs"
	leader := cluster.EtcdState{MemberID: 7, Leader: 7}
	for name, row := range map[string]struct {
		epoch   cluster.Epoch
		history cluster.History
		member  cluster.EtcdState
		want    string
	}{
		"the same leader":           {1, 0, leader, differs},
		"the new history has begun": {1, 1, leader, ""},
		"a later epoch":             {2, 0, leader, ""},
		"it no longer leads":        {1, 0, cluster.EtcdState{MemberID: 7, Leader: 8}, ""},
		"it has joined again":       {1, 0, cluster.EtcdState{MemberID: 9, Leader: 9}, ""},
	} {
		a := bare(t, node.Config{Cluster: "rig"}, Parts{})
		a.histories.diverged.Store(&divergence{epoch: 1, member: 7, Result: history.Result{Diverged: differs}})
		if r, err := a.compare(t.Context(), row.epoch, history.Tip{History: row.history}, row.member); err != nil || r.Diverged != row.want {
			t.Errorf("%s: %+v, %v", name, r, err)
		}
	}
}
