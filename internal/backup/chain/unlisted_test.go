package chain

import (
	"context"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// racing is a directory that is written while it is listed: a listing may lack new segments, and have later ones.
type racing struct {
	*sparse
	missed     map[string]bool
	cannotSeek bool
	unread     error // of the missed ones
}

func (r racing) List(ctx context.Context, prefix string) ([]store.Object, error) {
	all, err := r.sparse.ListFrom(ctx, prefix, "", math.MaxInt)
	return slices.DeleteFunc(all, func(o store.Object) bool { return r.missed[o.Key] }), err
}

func (r racing) ListFrom(ctx context.Context, prefix, after string, limit int) ([]store.Object, error) {
	if r.cannotSeek {
		return nil, store.ErrCannotSeek
	}
	all, err := r.List(ctx, prefix)
	all = slices.DeleteFunc(all, func(o store.Object) bool { return o.Key <= after })
	return all[:min(len(all), limit)], err
}

func (r racing) Read(ctx context.Context, key string) ([]byte, error) {
	if r.missed[key] && r.unread != nil {
		return nil, r.unread
	}
	return r.sparse.Read(ctx, key)
}

// Every way to list shows the holes that the store has, and no others.
func TestListingMissesSegments(t *testing.T) {
	in := id{1, 1}
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		last := []uint64{3, 20, page - 1, page + 2, 2*page + 5}[seed%5] + r.Uint64N(3)
		st := racing{sparse: &sparse{log: []stretch{{in, 1, last}}}, missed: map[string]bool{}, cannotSeek: seed%4 == 0}
		for n := last - min(last-1, 30); n < last; n++ {
			st.missed[in.key(n)] = r.IntN(2) == 0
		}
		if lost := last - 1 - r.Uint64N(40)%(last-2); seed%3 == 0 {
			st.log = []stretch{{in, 1, lost - 1}, {in, lost + 1, last}}
			maps.DeleteFunc(st.missed, func(key string, _ bool) bool { return key < in.key(lost) }) // they would count to the hole
		}
		for name, list := range map[string]func() ([]Chain, error){
			"List":      func() ([]Chain, error) { return List(t.Context(), WithPacks(st), 0) },
			"ListEvery": func() ([]Chain, error) { return ListEvery(t.Context(), st) },
			"ListAfter": func() ([]Chain, error) { return ListAfter(t.Context(), st, cluster.LogEnd{Epoch: 1, Chain: 1}) },
			"Tail":      func() ([]Chain, error) { return Tail(t.Context(), st, 1) },
		} {
			chains, err := list()
			must(t, err)
			runs, err := Runs(t.Context(), st, chains[0])
			must(t, err)
			var got []stretch
			for _, run := range runs {
				got = append(got, stretch{in, run.First(), run.Last()})
			}
			if !slices.Equal(got, st.log) {
				t.Errorf("seed %d: %s has %v, want %v", seed, name, got, st.log)
			}
		}
	}
}

func TestUnlistedSegmentThatCannotBeRead(t *testing.T) {
	in, failure := id{1, 1}, errors.New("timeout")
	st := racing{sparse: &sparse{log: []stretch{{in, 1, 9}}}, missed: map[string]bool{in.key(8): true}, unread: failure}
	if chains, err := List(t.Context(), st, 1); !errors.Is(err, failure) {
		t.Errorf("listed %v, %v; want the store's failure, and no hole", chains, err)
	}
}
