package agedstore

import (
	"bytes"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

func TestGeneratedLog(t *testing.T) {
	l := &log{origin: origin{index: 9, term: 2, revision: 1}, etcd: "3.7.0", base: "base", writes: 1, packed: 2 * perPack, last: segmentsIn(3*time.Hour + Tail)}
	l.link(Past{Age: 3 * time.Hour})
	b := New()
	b.setLog(l)
	st := must(objectstore.Open(b, "mem://aged", Cluster))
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

func TestMarkers(t *testing.T) {
	l := &log{origin: origin{index: 9, term: 2, revision: 1}, etcd: "3.7.0", base: "base", writes: 1, versioned: true,
		packed: 2 * perPack, prunedPacks: 1, last: segmentsIn(3*time.Hour + Tail)}
	l.link(Past{Age: 3 * time.Hour})
	b := New()
	b.setLog(l)
	for _, c := range []struct {
		prefix, after      string
		limit, want, found int
	}{
		{root + "log/", "", 1, 14400, 1},
		{root + "log/", segmentKey(14000), 1, 400, 1},
		{root + "log/", segmentKey(l.packed), 1, 0, 1},
		{root + "log/", segmentKey(l.last), Page, 1, 1}, // the pruned pack, and the other
		{root + "log/0000000001/000001/0000003", "", Page, 1000, 0},
		{root + "backups/", "", Page, 0, 0},
	} {
		found := must(b.ListFrom(t.Context(), c.prefix, c.after, c.limit))
		if got := b.Markers(c.prefix, c.after, c.limit, found); got != c.want || len(found) != c.found {
			t.Errorf("%+v: passed %d markers, and found %d objects", c, got, len(found))
		}
	}
}
