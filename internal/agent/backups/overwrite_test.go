package backups

import (
	"context"
	"io/fs"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

// retaining is a bucket that deletes nothing.
type retaining struct {
	objectstore.Objects
	mu           sync.Mutex
	keys         map[string]bool
	onNew, onOld error
}

func (r *retaining) Delete(context.Context, string) error { return fs.ErrPermission }

func (r *retaining) Write(_ context.Context, key string, _ []byte, _ bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keys[key] {
		return r.onOld
	} else if r.onNew == nil {
		r.keys[key] = true
	}
	return r.onNew
}

func TestStoreForbidsOverwrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := &retaining{keys: map[string]bool{}, onOld: fs.ErrPermission}
		st, err := objectstore.Open(bucket, "mem://retaining", "test")
		if err != nil {
			t.Fatal(err)
		}
		bs := bare(t, node.Config{}, Parts{Vault: node.Vault{Store: st}})
		r := cluster.Report{Name: "a", Keeper: true, Members: []cluster.Member{{ID: 1, Name: "a"}},
			Etcd: cluster.EtcdState{Running: true, Healthy: true, MemberID: 1, Leader: 1}}
		bs.Publish(&node.Snapshot{Report: r, Observation: plan.Observation{Ledger: plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 1})}}})
		go bs.RunJobs(t.Context(), overwriteJob(bs.Node, st))
		for _, phase := range []struct {
			name         string
			onNew, onOld error
			lasts        time.Duration
			want         status.Code
			objects      int
		}{
			{"from the start", nil, fs.ErrPermission, time.Second, "store_immutable", 2},
			{"an outage does not end it", os.ErrDeadlineExceeded, os.ErrDeadlineExceeded, time.Hour, "store_immutable", 2},
			{"only deletes are forbidden", nil, nil, time.Minute, "", 2},
			{"all writes are forbidden", fs.ErrPermission, fs.ErrPermission, time.Hour, "", 2},
			{"overwrites time out", nil, os.ErrDeadlineExceeded, time.Hour, "", 2},
			{"all is well", nil, nil, time.Hour, "", 2},
			{"the rule is added later", nil, fs.ErrPermission, overwriteEvery + time.Second, "store_immutable", 3},
			{"it stays", nil, fs.ErrPermission, time.Hour, "store_immutable", 3},
		} {
			bucket.mu.Lock()
			bucket.onNew, bucket.onOld = phase.onNew, phase.onOld
			bucket.mu.Unlock()
			time.Sleep(phase.lasts)
			synctest.Wait()
			r.At = time.Now()
			r.Notices, r.NoticeKinds = bs.NoticesWithKinds()
			if s := status.Summarize("test", 1, []cluster.Report{r}, r.Members, r.At); s.Code != phase.want || len(bucket.keys) != phase.objects {
				t.Errorf("%s: %q (%s), with %d objects", phase.name, s.Code, s.Reason, len(bucket.keys))
			}
		}
		if s := status.Summarize("test", 3, []cluster.Report{r}, r.Members, r.At); s.Code != "store_immutable" {
			t.Errorf("%s hides why no member is added", s.Code)
		}
	})
}
