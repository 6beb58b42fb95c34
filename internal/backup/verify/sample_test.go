package verify

import (
	"context"
	"testing"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
)

type listed struct {
	chain.Objects
	objects []store.Object
}

func (l listed) List(context.Context, string) ([]store.Object, error) { return l.objects, nil }

func TestSampleIsBounded(t *testing.T) {
	const perPack, unpacked, budget = 2000, 5500, 500
	for _, packs := range []uint64{0, 3, 1000} {
		var l listed
		for i := range packs {
			l.objects = append(l.objects, store.Object{Key: chain.PackKey(1, 1, i*perPack+1, (i+1)*perPack, "0123456789abcdef")})
		}
		for i := range uint64(unpacked) {
			l.objects = append(l.objects, store.Object{Key: chain.Key(1, 1, packs*perPack+i+1)})
		}
		chains, err := chain.ListEvery(t.Context(), l)
		must(t, err)
		got := sample(chains, budget)
		recent := got[len(got)-1]
		if len(got) != olderSamples+1 || recent.Len() != budget || recent.Last() != chains[0].Last() {
			t.Fatalf("%d packs: %d parts, the last from %d to %d", packs, len(got), recent.First(), recent.Last())
		}
		for _, c := range got[:olderSamples] {
			if c.Len() != perPack && c.Len() != stretchLength || c.Last() >= recent.First() {
				t.Errorf("%d packs: a sample from %d to %d", packs, c.First(), c.Last())
			}
		}
	}
}
