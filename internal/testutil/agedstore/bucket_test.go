package agedstore

import (
	"bytes"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
)

func TestGeneratedLog(t *testing.T) {
	l := &log{origin: origin{index: 9, term: 2, revision: 1}, etcd: "3.7.0", base: "base", writes: 1, packed: 2 * perPack, last: segmentsIn(3*time.Hour + Tail)}
	l.link(Past{Age: 3 * time.Hour})
	b := New()
	b.setLog(l)
	st := must(store.OpenOn(b, "mem://aged", Cluster))
	for _, n := range []uint64{1, perPack, perPack + 1, l.packed, l.packed + 1, l.last} {
		if got, err := chain.WithPacks(st).Read(t.Context(), chain.Key(1, 1, n)); err != nil || !bytes.Equal(got, l.segment(n)) {
			t.Errorf("segment %d differs: %v", n, err)
		}
	}
	b.remove(segmentKey(l.last))
	b.Reset()
	const objects = 2 + 7200 + 240 - 1
	if all := must(st.List(t.Context(), "log/")); len(all) != objects || b.Len() != objects || b.Counts().Total() != 8 {
		t.Errorf("listed %d of %d objects with %v; want %d in 8 pages", len(all), b.Len(), b.Counts(), objects)
	}
}
