package backup

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

func packBefore(t *testing.T, st *faulty, number uint64) {
	t.Helper()
	chains, err := chain.List(t.Context(), st, 1)
	if err := errors.Join(err, chain.Pack(t.Context(), st.Store, chains[0], number, t.TempDir(), func(int) {})); err != nil {
		t.Fatal(err)
	}
}

// Each store packs by itself, at other numbers.
func TestCopyAndPullWithPacks(t *testing.T) {
	codec := chain.NewCodec(nil)
	for name, c := range map[string]struct {
		shared, own    int // segments of the destination
		packed         uint64
		copied, length int
	}{
		"empty":              {0, 0, 0, 2 + 10, 150},
		"behind":             {80, 0, 0, 1 + 10, 150},
		"behind and packed":  {80, 0, 76, 1 + 10, 150},
		"packed further":     {150, 0, 149, 0, 150},
		"not packed":         {150, 0, 0, 0, 150},
		"with another's end": {80, 1, 0, 0, 81},
	} {
		for _, pull := range []bool{false, true} {
			from, to := newStore(t), newStore(t)
			end := extend(t, cluster.LogEnd{}, 1, "a", c.shared, from, to)
			extend(t, end, 1, "a", 150-c.shared, from)
			extend(t, end, 1, "b", c.own, to)
			packBefore(t, from, 71)
			if packBefore(t, from, 141); c.packed > 0 {
				packBefore(t, to, c.packed)
			}
			bring := func() (int, error) { return Copy(t.Context(), from, to, nil) }
			if pull {
				bring = func() (int, error) { return Pull(t.Context(), from, to, cluster.LogEnd{Epoch: 1}) }
			}
			for _, want := range []int{c.copied, 0} {
				if n, err := bring(); n != want || err != nil && !(c.own > 0 && errors.Is(err, ErrDiffers)) {
					t.Errorf("%s, pull %v: copied %d objects, want %d: %v", name, pull, n, want, err)
				}
			}
			r := chain.Reader{Objects: chain.WithPacks(to), Codec: codec, Cluster: "c"}
			for _, err := range r.Walk(t.Context(), cluster.LogEnd{Epoch: 1, Chain: 1}, uint64(c.length)) {
				if err != nil {
					t.Errorf("%s, pull %v: %v", name, pull, err)
				}
			}
		}
	}
}

// asS3 is a store whose listings begin at the recorded starts. It notes where they begin.
type asS3 struct {
	*faulty
	listedAfter *[]string
}

func (asS3) StartsAfter() bool { return true }

func (s asS3) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return s.ListFrom(ctx, prefix, "", math.MaxInt32)
}

func (s asS3) ListFrom(ctx context.Context, prefix, after string, limit int) ([]store.Object, error) {
	if strings.HasPrefix(chain.Key(1, 1, 1), prefix) {
		*s.listedAfter = append(*s.listedAfter, after)
	}
	return s.faulty.ListFrom(ctx, prefix, after, limit)
}

func TestCopyListsBehindThePacks(t *testing.T) {
	var listedAfter []string
	from, to := asS3{newStore(t), &listedAfter}, asS3{newStore(t), &listedAfter}
	end := extend(t, cluster.LogEnd{}, 1, "a", 100, from.faulty, to.faulty)
	extend(t, end, 1, "a", 5, from.faulty)
	packBefore(t, from.faulty, 91)
	packBefore(t, to.faulty, 91)
	if n, err := Copy(t.Context(), from, to, nil); n != 5 || err != nil || len(listedAfter) != 2 || slices.Min(listedAfter) < chain.Key(1, 1, 70) {
		t.Errorf("copied %d segments, want 5, and listed after %q: %v", n, listedAfter, err)
	}
}

// The destination's recorded starts must not hide a chain that arrives later.
func TestCopyOfAnEarlierChain(t *testing.T) {
	from, to := newStore(t), asS3{newStore(t), new([]string)}
	extend(t, cluster.LogEnd{}, 1, "a", 3, from)
	if err := errors.Join(to.Put(t.Context(), chain.Key(1, 2, 1), []byte("later")), chain.NoteStarts(t.Context(), to)); err != nil {
		t.Fatal(err)
	}
	n, err := Copy(t.Context(), from, to, nil)
	if chains, _ := chain.List(t.Context(), to, 0); n != 3 || err != nil || len(chains) != 2 {
		t.Errorf("copied %d segments, and lists %d chains: %v", n, len(chains), err)
	}
}
