package retention

import (
	"errors"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// A chain whose end is damaged keeps no other from being pruned, and goes itself once a later one has all that is needed.
func TestChainWithADamagedEnd(t *testing.T) {
	ctx := t.Context()
	must := func(all ...error) {
		t.Helper()
		if err := errors.Join(all...); err != nil {
			t.Fatal(err)
		}
	}
	st, err := store.Open(ctx, "file://"+t.TempDir(), "c")
	must(err)
	a := archive.New(st, "c", nil, nil)
	for index := uint64(1); index <= 7; index++ { // chain 1 has the first three entries
		h := chain.Header{Cluster: "c", Epoch: 1, Chain: 1, Number: index, Etcd: "3.7.3"}
		if index > 3 {
			h.Chain, h.Number = 2, index-3
		}
		if h.Number == 1 {
			h.Base = "b"
		}
		object, _, err := a.Log.Codec.Encode(chain.Segment{Header: h, Entries: []*raftpb.Entry{{Term: new(uint64(1)), Index: &index}}})
		must(err, st.Create(ctx, h.Key(), object))
	}
	must(st.Put(ctx, chain.Key(1, 1, 3), []byte("x")))
	for _, step := range []struct {
		index  uint64
		unread bool
		left   int
	}{{2, true, 7}, {3, false, 4}, {5, false, 2}} {
		s := NewSurvey(a, plan.Retention{Last: 1}, []cluster.Backup{{Key: "b", Epoch: 1, Index: step.index}}, nil, Tested{}, nil)
		must(s.ListLog(ctx))
		d := s.Decide(ctx)
		must(s.Delete(ctx, d, func(int) {}))
		left, err := st.List(ctx, chain.Prefix)
		if must(err); (d.Unread != nil) != step.unread || len(left) != step.left {
			t.Errorf("up to index %d: %d segments stay, want %d; %v", step.index, len(left), step.left, d.Unread)
		}
	}
}
