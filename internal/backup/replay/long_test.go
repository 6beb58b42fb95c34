package replay

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
)

// In a log that is too long to be listed whole, and partly packed, a plan ends exactly at its cut, or
// before the first lost segment after its snapshot.
func TestPlansInALongLog(t *testing.T) {
	const segments, packed = 2400, 500
	ctx, s := t.Context(), newSketch(t)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var err error
	s.st, err = store.Open(ctx, fmt.Sprint("mem://long", rand.Uint64()), "c")
	check(err)
	s.src.Store, s.src.Log.Objects = s.st, chain.WithPacks(s.st)
	s.chain(1, 1, 11, segments) // segment n ends at index 10n+10
	snapshots := []uint64{0, 400, 1200, 1800}
	for _, n := range snapshots {
		s.snapshot(1, 10*n+10)
	}
	chains, err := chain.List(ctx, s.st, 1)
	check(errors.Join(err, chain.Pack(ctx, s.st, chains[0], packed, t.TempDir(), func(int) {})))
	r := rand.New(rand.NewPCG(1, 0))
	for i, lost := range []uint64{packed, 501, 1200, 1200, 1201, 1201, 1450, 1450, 1801, 1801, 1802, 1802, 2100, 2400} {
		key := chain.Key(1, 1, lost)
		intact, err := s.st.Read(ctx, key)
		check(errors.Join(err, s.st.Delete(ctx, key)))
		if i%2 == 1 {
			check(s.st.Put(ctx, key, intact[:50]))
		}
		for _, target := range []uint64{1 + r.Uint64N(packed), min(lost+20, segments-2), segments} {
			cut, base := Cut{}, uint64(0)
			if target < segments {
				cut = []Cut{{Revision: int64(10*target + 10)}, {Time: second(10*target + 10).Add(time.Second / 2)}}[r.IntN(2)]
			}
			for _, n := range snapshots {
				if n <= target {
					base = n
				}
			}
			want := target
			if base < lost && lost <= target {
				want = lost - 1
			}
			l, ok, err := ListRecent(ctx, s.src, cut)
			if check(err); !ok {
				l, err = List(ctx, s.src, cut)
				check(err)
			}
			p, err := l.Plan(ctx, l.Snapshots[0], nil)
			check(err)
			p, err = p.Whole(ctx, s.src)
			if check(err); p.End() != 10*want+10 || p.Segments != int(want-base) || (p.Damage() != "") != (want < target) || want == target && !ok {
				t.Errorf("segment %d is lost, cut %s: %d segments to index %d, recent %v, damage %q; want segments %d to %d", lost, cut, p.Segments, p.End(), ok, p.Damage(), base+1, want)
			}
		}
		check(s.st.Put(ctx, key, intact))
	}
	_, err = chain.Drop(ctx, s.st, chains[0].After(packed-1))
	l, unlisted := List(ctx, s.src, Cut{})
	check(errors.Join(err, unlisted))
	if p, err := l.Plan(ctx, l.Snapshots[2], nil); err != nil || p.Broken == "" {
		t.Errorf("a log that ends in a pack counts as complete: %v", err)
	}
}
