package ship

import (
	"context"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// shipAndPack stores 100 more segments, and packs the newest chain's first 80.
func (w *world) shipAndPack() {
	w.t.Helper()
	for range 100 {
		w.put(1, 10)
		w.pass(time.Second)
	}
	chains, err := chain.List(w.t.Context(), w.store, 1)
	w.must(err)
	packed := 0
	w.must(chain.Pack(w.t.Context(), w.store.Store, chains[len(chains)-1], 81, w.dir, func(n int) { packed += n }))
	if packed != 80 {
		w.t.Fatalf("%d segments were packed", packed)
	}
}

// firstSegment begins the log, and returns its end.
func (w *world) firstSegment() cluster.LogEnd {
	w.full()
	w.pass(5 * time.Second)
	w.put(1, 10)
	w.pass(time.Second)
	return w.nodes[0].Report().End
}

// taken answers as if another shipper had created each segment first.
type taken struct{ *store.Store }

func (taken) Create(context.Context, string, []byte) error { return store.ErrExists }

// TestPackedMeanwhile: a shipper that was paused knows only of a segment that is packed by now. It keeps the chain.
func TestPackedMeanwhile(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		stale, m := w.firstSegment(), w.nodes[0]
		w.shipAndPack()
		last := m.Report().End
		m.end()
		m.parts.Store = taken{w.store.Store}

		m.position = position{epoch: 1, end: stale}
		m.offer(w.t.Context(), sending{key: chain.Key(1, 1, stale.Number+1), etcd: m.state().ClusterID}, stale)()
		if end := m.position.end; end.Chain != 1 || end.Number != stale.Number+1 {
			t.Errorf("after its offer was refused, it is at segment %d of chain %d", end.Number, end.Chain)
		}
		m.findEnd(w.t.Context(), stale)()
		if end := m.position.end; !end.Same(last) {
			t.Errorf("it takes segment %d of chain %d for the end", end.Number, end.Chain)
		}
	})
}

// TestTipAfterAPackedBeginning: the end of a chain is not the tip, although the next chain's first segment is packed.
func TestTipAfterAPackedBeginning(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		stale, m := w.firstSegment(), w.nodes[0]
		m.Restart("a restore test failed", 0)
		w.pass(time.Second)
		w.full()
		w.shipAndPack()
		log := chain.Reader{Objects: chain.WithPacks(w.store.Store), Codec: w.codec, Cluster: "test"}
		tip, err := history.ReadTip(w.t.Context(), w.store.Store, log, 1, stale)
		if err != nil || tip.Segment.Chain != 2 || tip.Segment.Last != w.last {
			t.Errorf("the tip is segment %d of chain %d: %v", tip.Segment.Number, tip.Segment.Chain, err)
		}
	})
}
