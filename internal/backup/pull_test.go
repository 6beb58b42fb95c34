package backup

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// extend writes n segments after end to each store, and returns the new end. by makes them differ from others.
func extend(t *testing.T, end cluster.LogEnd, id cluster.ClusterID, by string, n int, stores ...*faulty) cluster.LogEnd {
	t.Helper()
	codec := chain.NewCodec(nil)
	for range n {
		h := chain.Header{Cluster: "c", ClusterID: id, Epoch: 1, Chain: 1, Number: end.Number + 1, Previous: end.SHA256, By: by, Etcd: "3.7.3"}
		if h.Number == 1 {
			h.Base = "backups/base.json"
		}
		data, next, err := codec.Encode(chain.Segment{Header: h, Entries: []*raftpb.Entry{{Index: new(h.Number), Term: new(uint64(1))}}})
		for _, st := range stores {
			err = errors.Join(err, st.Put(t.Context(), h.Key(), data))
		}
		if end = next; err != nil {
			t.Fatal(err)
		}
	}
	return end
}

func count(t *testing.T, st *faulty, prefix string) int {
	t.Helper()
	all, err := st.List(t.Context(), prefix)
	if err != nil {
		t.Fatal(err)
	}
	return len(all)
}

// TestPull brings back what is newer, and nothing that was pruned.
func TestPull(t *testing.T) {
	first, second := newStore(t), newStore(t)
	mustTake(t, second, newFakeSource(5, 4096), metaAt(1, testNow))
	b := mustTake(t, first, newFakeSource(7, 4096), metaAt(1, testNow))
	newer := mustTake(t, second, newFakeSource(9, 4096), metaAt(1, testNow))
	end := extend(t, cluster.LogEnd{}, b.ClusterID, "a", 2, second)
	end = extend(t, end, b.ClusterID, "a", 2, first, second)
	extend(t, end, b.ClusterID, "a", 3, second)
	for _, want := range []int{5, 0} {
		if n, err := Pull(t.Context(), second, first, cluster.LogEnd{Epoch: 1}); n != want || err != nil {
			t.Errorf("pulled %d, want %d: %v", n, want, err)
		}
	}
	if n, err := Pull(t.Context(), second, first, end); n != 0 || err != nil {
		t.Errorf("from an earlier tail, segments that are already there count: %d, %v", n, err)
	}
	if err := Verify(t.Context(), first, newer); err != nil || count(t, first, prefix) != 4 || count(t, first, "log/") != 5 {
		t.Errorf("the store holds %d backup objects and %d segments: %v", count(t, first, prefix), count(t, first, "log/"), err)
	}
}

// TestPullSameRevision: the Raft index decides what is newer, whatever the clocks said.
func TestPullSameRevision(t *testing.T) {
	first, second := newStore(t), newStore(t)
	take := func(st *faulty, index uint64, at time.Duration) cluster.Backup {
		src := newFakeSource(7, 4096)
		src.state.Applied = index
		return mustTake(t, st, src, metaAt(1, testNow.Add(at)))
	}
	take(second, 10, 2*time.Hour) // pruned in the first store
	held := take(first, 20, time.Hour)
	newer := take(second, 30, 0)
	for _, want := range []int{2, 0} {
		if n, err := PullSnapshots(t.Context(), second, first, 1); n != want || err != nil {
			t.Errorf("pulled %d, want %d: %v", n, want, err)
		}
	}
	if all, _, err := List(t.Context(), first); err != nil || !slices.Equal(all, []cluster.Backup{newer, held}) {
		t.Errorf("the store holds %+v: %v", all, err)
	}
}

// TestDifferentChainsStayApart: neither direction mixes them, and only a recovery's Pull minds.
func TestDifferentChainsStayApart(t *testing.T) {
	first, second := newStore(t), newStore(t)
	end := extend(t, cluster.LogEnd{}, 0, "a", 2, first, second)
	extend(t, end, 0, "a", 1, first)
	extend(t, end, 0, "another", 3, second)
	if n, err := Pull(t.Context(), second, first, cluster.LogEnd{Epoch: 1}); n != 0 || !errors.Is(err, ErrDiffers) {
		t.Errorf("pulled %d: %v", n, err)
	}
	for _, pair := range [][2]*faulty{{first, second}, {second, first}} {
		if n, err := Copy(t.Context(), pair[0], pair[1], nil); n != 0 || err != nil {
			t.Errorf("copied %d: %v", n, err)
		}
	}
}

func TestPullRefusesAnotherCluster(t *testing.T) {
	first, second := newStore(t), newStore(t)
	b := mustTake(t, first, newFakeSource(7, 4096), metaAt(1, testNow))
	extend(t, cluster.LogEnd{}, b.ClusterID+1, "a", 2, second)
	if n, err := Pull(t.Context(), second, first, cluster.LogEnd{Epoch: 1}); n != 0 || err == nil || !strings.Contains(err.Error(), "another etcd cluster") {
		t.Errorf("pulled %d: %v", n, err)
	}
}
