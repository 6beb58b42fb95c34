package backup

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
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
	codec, _ := chain.NewCodec(nil)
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
