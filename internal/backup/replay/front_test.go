package replay

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
)

// versioned is a bucket with delete markers. It records the listings from the front of a part of the log.
type versioned struct {
	*store.Store
	mu     sync.Mutex
	fronts []string
}

func (*versioned) StartsAfter() bool { return true }

func (v *versioned) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return v.ListFrom(ctx, prefix, "", 1<<30)
}

func (v *versioned) ListFrom(ctx context.Context, prefix, after string, limit int) ([]store.Object, error) {
	if after == "" && strings.HasPrefix(prefix, chain.Prefix) {
		v.mu.Lock()
		v.fronts = append(v.fronts, prefix)
		v.mu.Unlock()
	}
	return v.Store.ListFrom(ctx, prefix, after, limit)
}

// pack moves some segments of the first chain into a pack.
func (s *sketch) pack(first, last uint64) {
	s.t.Helper()
	var sizes []uint32
	var body []byte
	for n := first; n <= last; n++ {
		object, err := s.st.Read(s.t.Context(), chain.Key(1, 1, n))
		if err != nil {
			s.t.Fatal(err)
		}
		sizes, body = append(sizes, uint32(len(object))), append(body, object...)
		s.gone(chain.Key(1, 1, n))
	}
	if err := s.st.Put(s.t.Context(), chain.PackKey(1, 1, first, last, "a"), append(chain.PackIndex(sizes), body...)); err != nil {
		s.t.Fatal(err)
	}
}

// A recovery watches the log's end, plans, asks how far the log once reached, and restores what its
// bootstrap record fixes. It lists from the front only if it needs packs.
func TestRecoveryListsFromTheStarts(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		snapshot, packed uint64
		segments, fronts int
	}{
		"no packs":                     {snapshot: 37, segments: 4},
		"packs before the snapshot":    {snapshot: 37, packed: 2, segments: 4},
		"a pack with the next entries": {snapshot: 17, packed: 4, segments: 6, fronts: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, ctx := newSketch(t), t.Context()
			b := s.snapshot(1, row.snapshot)
			if s.chain(1, 1, 1, 7); row.packed > 0 {
				s.pack(1, row.packed)
			}
			v := &versioned{Store: s.st}
			if err := chain.NoteStarts(ctx, v); err != nil {
				t.Fatal(err)
			}
			v.fronts, s.src.Log.Objects = nil, chain.WithPacks(v)

			if end, err := chain.LastOf(ctx, v, 1); err != nil || end.Number != 7 {
				t.Fatalf("the log ends at %+v: %v", end, err)
			}
			l, ok, err := ListRecent(ctx, s.src, Cut{})
			if !ok {
				t.Fatalf("no plan: %v", err)
			}
			if far, err := Reached(ctx, s.src, b, ""); err != nil || far.Index != 70 {
				t.Errorf("the log once reached %+v: %v", far, err)
			}
			if p, err := Fixed(ctx, s.src, b, l.planned.Last); err != nil || p.Segments != row.segments {
				t.Errorf("the restore reads %d segments, want %d: %v", p.Segments, row.segments, err)
			}
			if len(v.fronts) > row.fronts {
				t.Errorf("listed %q from the front, want at most %d such listings", v.fronts, row.fronts)
			}
		})
	}
}

// Packs show how far the log reached when the unpacked segments do not.
func TestReachedInPacks(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*sketch){
		"only packs are left":         func(s *sketch) { s.pack(1, 5); s.gone(chain.Key(1, 1, 6)) },
		"the unpacked one is damaged": func(s *sketch) { s.pack(1, 5); s.spoil(1, 1, 6) },
		"a pack follows the unpacked": func(s *sketch) { s.pack(3, 5); s.gone(chain.Key(1, 1, 6)) },
	} {
		s := newSketch(t)
		b := s.snapshot(1, 7)
		s.chain(1, 1, 1, 6)
		lose(s)
		s.src.Log.Objects = chain.WithPacks(s.st)
		if far, err := Reached(t.Context(), s.src, b, ""); err != nil || far.Index != 50 {
			t.Errorf("%s: the log once reached %+v, want index 50: %v", name, far, err)
		}
	}
}
