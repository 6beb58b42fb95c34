package state

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/internal/cluster"
)

// TestListIsWrittenOverWhatWasRead: a new leader must not write what it has derived from an older list.
func TestListIsWrittenOverWhatWasRead(t *testing.T) {
	list := func(term uint64, vetoers ...string) cluster.Checkpoint {
		return cluster.Checkpoint{Epoch: 1, Term: term, Members: []cluster.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}}, Vetoers: vetoers}
	}
	for name, c := range map[string]struct {
		stored, known cluster.Checkpoint
		want          error
	}{
		"it knew of no list":          {list(1, "a", "b"), cluster.Checkpoint{}, ErrListChanged},
		"it knew an older list":       {list(1, "b"), list(1, "a", "b"), ErrListChanged},
		"only the position is newer":  {list(2, "a", "b"), list(1, "a", "b"), nil},
		"the store has lost the list": {cluster.Checkpoint{}, list(1, "a", "b"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, _, l := settledKeeper(t)
				if c.stored.Epoch > 0 {
					if err := l.WriteCheckpoint(t.Context(), c.stored); err != nil {
						t.Fatal(err)
					}
				}
				next := list(3, "a")
				if err := b.WriteCheckpoint(t.Context(), next, c.known); !errors.Is(err, c.want) {
					t.Fatalf("got %v, want %v", err, c.want)
				}
				want := next
				if c.want != nil {
					want = c.stored
				}
				stored, err := l.Checkpoint(t.Context(), 1)
				known := b.Facts().Checkpoint.Value()
				if err != nil || !slices.Equal(stored.Vetoers, want.Vetoers) || !slices.Equal(known.Vetoers, want.Vetoers) {
					t.Errorf("the store has %v (%v) and the book %v, want %v", stored.Vetoers, err, known.Vetoers, want.Vetoers)
				}
				if err := b.WriteCheckpoint(t.Context(), next, known); err != nil {
					t.Errorf("the next round: %v", err)
				}
			})
		})
	}
}

func TestRewrittenRecordNamesNoVetoers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _, l := settledKeeper(t)
		c := cluster.Charter{Cluster: "test", Epoch: 2, Nonce: "second", By: "b", Vetoers: []string{"b"}}.After(b.Facts().Charter.Value())
		if err := b.RewriteCharter(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		if stored, err := l.CharterOf(t.Context(), 2); err != nil || stored.Vetoers != nil {
			t.Errorf("the record names %v: %v", stored.Vetoers, err)
		}
	})
}
