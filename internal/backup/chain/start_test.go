package chain

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// markedBucket keeps a marker for each deleted key, and counts those that listings pass.
type markedBucket struct {
	objects map[string][]byte // nil: a delete marker
	mu      sync.Mutex        // guards scanned during a listing
	scanned int
}

func (v *markedBucket) StartsAfter() bool { return true }

func (v *markedBucket) Put(_ context.Context, key string, data []byte) error {
	v.objects[key] = data
	return nil
}

func (v *markedBucket) Read(_ context.Context, key string) ([]byte, error) {
	if v.objects[key] == nil {
		return nil, store.ErrNotFound
	}
	return v.objects[key], nil
}

func (v *markedBucket) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return v.ListFrom(ctx, prefix, "", len(v.objects))
}

func (v *markedBucket) ListFrom(_ context.Context, prefix, after string, limit int) (all []store.Object, _ error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(v.objects)) {
		switch {
		case !strings.HasPrefix(key, prefix) || key <= after || len(all) == limit:
		case v.objects[key] == nil:
			v.scanned++
		default:
			all = append(all, store.Object{Key: key})
		}
	}
	return all, nil
}

// wantWhole compares listings from the recorded starts, also through a spool, with full ones.
func (v *markedBucket) wantWhole(t *testing.T, when string) (scanned int) {
	t.Helper()
	spool, err := NewSpool(v, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer spool.Close()
	for epoch := range cluster.Epoch(5) {
		every, _ := listEvery(t.Context(), v, EpochPrefix(epoch))
		want, _ := every.chains(nil)
		for _, st := range []Objects{v, spool, spool.Filling()} {
			v.scanned = 0
			if got, err := List(t.Context(), st, epoch); err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: epoch %d: got %v, %v; want %v", when, epoch, got, err, want)
			}
			if len(want) > 0 {
				scanned += v.scanned
			}
		}
	}
	return scanned
}

// A log grows and is pruned at random. Listings are whole however old the record is, and pass no
// delete marker when it is current.
func TestListFromStarts(t *testing.T) {
	for seed := range uint64(30) {
		r, v := rand.New(rand.NewPCG(seed, 0)), &markedBucket{objects: map[string][]byte{}}
		end := position{id{1, 1}, 0}
		for step := range 40 {
			chains, _ := List(t.Context(), v, 0)
			switch n := r.IntN(10); {
			case n == 0 && end.epoch < 4:
				end = position{id{end.epoch + 1, 1}, 0}
			case n == 1:
				end = position{id{end.epoch, end.chain + 1}, 0}
			case n < 5 && len(chains) > 0:
				c := chains[r.IntN(len(chains))]
				gone := c.loose[:r.IntN(c.Len())]
				if n == 2 && len(chains) > 1 {
					c, gone = chains[0], chains[0].loose
				}
				for _, s := range gone {
					v.objects[c.Key(s.First)] = nil
				}
			default:
				end.number++
				v.objects[Key(end.epoch, end.chain, end.number)] = []byte{1}
			}
			when := fmt.Sprint("seed ", seed, ", step ", step)
			if v.wantWhole(t, when); r.IntN(3) > 0 {
				continue
			}
			if err := NoteStarts(t.Context(), v); err != nil {
				t.Fatal(err)
			}
			if scanned := v.wantWhole(t, when); scanned > 0 {
				t.Fatalf("%s: passed %d delete markers", when, scanned)
			}
		}
	}
}

func TestWrongStartsHideNothing(t *testing.T) {
	for _, hint := range []string{"", "{", `{"format":99}`, `{"segments":["x"]}`, `{"segments":["` + Key(1, 1, 0) + `"]}`,
		`{"segments":["` + Key(1, 1, 3) + `"]}`, `{"segments":["` + Key(1, 1, 9) + `"]}`, `{"segments":["` + Key(4, 1, 1) + `"]}`,
		`{"segments":["` + Key(1, 1, 1) + `","` + Key(1, 1, 2) + `"]}`} {
		v := &markedBucket{objects: map[string][]byte{hintsKey: []byte(hint), Key(1, 1, 1): {1}, Key(1, 1, 2): {1}, Key(1, 1, 3): {1}}}
		v.wantWhole(t, hint)
	}
}
