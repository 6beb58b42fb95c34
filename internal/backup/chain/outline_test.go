package chain

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// stretch is consecutive segments of a sparse log.
type stretch struct {
	id
	first, last uint64
}

// sparse lists a log of any length, and stores only its hints.
type sparse struct {
	log      []stretch
	markers  bool
	hints    []byte
	requests atomic.Int64
}

func (s *sparse) StartsAfter() bool { return s.markers }

func (s *sparse) Put(_ context.Context, _ string, data []byte) error {
	s.hints = data
	return nil
}

func (s *sparse) Read(_ context.Context, key string) ([]byte, error) {
	s.requests.Add(1)
	if key == hintsKey || slices.ContainsFunc(s.log, func(r stretch) bool { return r.key(r.first) <= key && key <= r.key(r.last) }) {
		return s.hints, nil
	}
	return nil, store.ErrNotFound
}

func (s *sparse) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return s.ListFrom(ctx, prefix, "", math.MaxInt)
}

func (s *sparse) ListFrom(_ context.Context, prefix, after string, limit int) (all []store.Object, _ error) {
	for _, r := range s.log {
		skipped := sort.Search(int(r.last-r.first+1), func(i int) bool { return r.key(r.first+uint64(i)) > after })
		for n := r.first + uint64(skipped); n <= r.last && len(all) < limit && strings.HasPrefix(r.key(n), prefix); n++ {
			all = append(all, store.Object{Key: r.key(n), Size: 10})
		}
	}
	s.requests.Add(1 + int64(len(all)-1)/1000)
	return all, nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// grow adds stretches after holes of any size, in the same chain or in new ones.
func (s *sparse) grow(r *rand.Rand) {
	for range 1 + r.IntN(3) {
		next := s.log[len(s.log)-1]
		switch next.first = next.last + 2 + r.Uint64N(1<<r.IntN(22)); r.IntN(5) {
		case 0:
			next.id, next.first = id{next.epoch + 1, 1}, 1
		case 1:
			next.id, next.first = id{next.epoch, next.chain + 1}, 1
		}
		next.last = next.first + []uint64{0, page - 2, page - 1, page, r.Uint64N(4 * page)}[r.IntN(5)]
		s.log = append(s.log, next)
	}
}

// Neither a hole nor a hint that is old, or ahead of a store that was rolled back, hides a segment.
func TestOutlineHidesNothing(t *testing.T) {
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := &sparse{log: []stretch{{id{1, 1}, 7, 7 + r.Uint64N(3*page)}}, markers: seed%2 == 0}
		if s.grow(r); seed%3 > 0 {
			must(t, NoteStarts(t.Context(), s))
		}
		if r.IntN(2) == 0 {
			s.grow(r)
		} else {
			s.log = s.log[:1+r.IntN(len(s.log))]
		}
		chains, err := List(t.Context(), s, 0)
		must(t, err)
		var got []stretch
		for _, c := range chains {
			runs, err := Runs(t.Context(), s, c)
			must(t, err)
			for _, run := range runs {
				got = append(got, stretch{run.id(), run.First(), run.Last()})
			}
		}
		want := s.log[len(s.log)-1]
		end, err := LastOf(t.Context(), s, want.epoch)
		if !slices.Equal(got, s.log) || err != nil || end.Chain != want.chain || end.Number != want.last {
			t.Errorf("seed %d: listed %v and the end %+v, %v; want %v", seed, got, end, err, s.log)
		}
	}
}

func TestEndInFewRequests(t *testing.T) {
	for _, hours := range []uint64{1, 10, 7 * 24, 70 * 24} {
		t.Run(fmt.Sprint(hours, "h"), func(t *testing.T) {
			last := hours * 7200
			s := &sparse{log: []stretch{{id{1, 1}, 1, last}}, markers: true}
			for _, most := range []int64{36, 4} { // without a hint, and with the oldest that an agent leaves
				s.requests.Store(0)
				if end, err := LastOf(t.Context(), s, 1); err != nil || end.Number != last || s.requests.Load() > most {
					t.Errorf("found %d in %d requests, %v; want %d in %d", end.Number, s.requests.Load(), err, last, most)
				}
				must(t, NoteEnd(t.Context(), s, cluster.LogEnd{Epoch: 1, Chain: 1, Number: last - NoteEvery}))
			}
		})
	}
}

func TestSearchCostsTheSameAtAnyAge(t *testing.T) {
	for _, last := range []uint64{7200, 72_000, 12_000_000} {
		c := Chain{loose: []Part{{First: 1, Last: 99}, {First: 200, Last: last}}}
		for _, want := range []uint64{1, 99, 200, last / 2, last - 7000, last, last + 1} {
			asked := 0
			got, ok := c.Search(func(n uint64) bool { asked++; return n >= want })
			if ok != (want <= last) || ok && got != want || want >= last-7000 && asked > 14 {
				t.Errorf("of %d segments: found %d, %v in %d reads; want %d", last, got, ok, asked, want)
			}
		}
	}
}
