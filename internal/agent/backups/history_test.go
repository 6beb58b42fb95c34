package backups

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/chain"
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

// TestDivergenceIsKept: the store's last entries agree with the member's, because a follower has
// added them. The reported difference still decides, on any member and after an acknowledgement.
func TestDivergenceIsKept(t *testing.T) {
	abandoned := cluster.AbandonedHistory(1, 0, time.Now())
	abandoned.AcknowledgedBy = "an operator"
	for name, row := range map[string]struct {
		epoch   cluster.Epoch
		history cluster.History
		differs bool
	}{
		"the abandoned history":     {1, 0, true},
		"the new history has begun": {1, 1, false},
		"a later epoch":             {2, 0, false},
	} {
		a := bare(t, node.Config{Cluster: "rig"}, Parts{Losses: func() []cluster.Loss { return []cluster.Loss{abandoned} }})
		r, err := a.compare(t.Context(), row.epoch, history.Tip{History: row.history}, cluster.EtcdState{MemberID: 7, Leader: 8})
		if err != nil || (r.Diverged != "") != row.differs {
			t.Errorf("%s: %+v, %v", name, r, err)
		}
	}
}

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
