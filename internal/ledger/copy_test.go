package ledger_test

import (
	"context"
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
)

// cutShort fails every write after the first few.
type cutShort struct {
	*store.Store
	left int
}

var errCut = errors.New("cut short")

func (c *cutShort) write(do func() error) error {
	if c.left--; c.left < 0 {
		return errCut
	}
	return do()
}

func (c *cutShort) Create(ctx context.Context, key string, data []byte) error {
	return c.write(func() error { return c.Store.Create(ctx, key, data) })
}

func (c *cutShort) Put(ctx context.Context, key string, data []byte) error {
	return c.write(func() error { return c.Store.Put(ctx, key, data) })
}

// TestMirror: wherever it is interrupted, the newest record in the copy lets no empty disk start as
// an initial member, and no recovery be automatic.
func TestMirror(t *testing.T) {
	third := charter(3, "n3")
	third.Lineage, third.Founders = "n1", []cluster.Founder{{Name: "a"}}
	earlier := func(e cluster.Epoch) (cluster.Charter, error) {
		if e == 1 {
			first := charter(1, "n1")
			first.Founders = third.Founders
			return first, nil
		}
		return cluster.Charter{}, errCut
	}
	for writes, done := 0, false; !done; writes++ {
		s, err := store.Open(t.Context(), "file://"+t.TempDir(), name)
		if err != nil {
			t.Fatal(err)
		}
		ctx, l := t.Context(), ledger.Open(s, name)
		done = ledger.Open(&cutShort{s, writes}, name).Mirror(ctx, third, cluster.Checkpoint{}, earlier) == nil
		if c, err := l.Charter(ctx, 1); err == nil {
			list, _ := l.Checkpoint(ctx, c.Epoch)
			if _, err := l.Started(ctx, c.Epoch, "a"); !list.Copied || len(c.Founders) > 0 && err != nil {
				t.Errorf("after %d writes, epoch %d has the list %+v; its start record: %v", writes, c.Epoch, list, err)
			}
		}
		if err := l.Mirror(ctx, third, cluster.Checkpoint{}, earlier); err != nil {
			t.Fatalf("after %d writes, again: %v", writes, err)
		}
		other := third
		other.Nonce = "other"
		if err := l.Mirror(ctx, other, cluster.Checkpoint{By: "other"}, earlier); err == nil {
			t.Error("another epoch 3 was accepted")
		}
		if list, _ := l.Checkpoint(ctx, 3); list.By == "other" {
			t.Error("another epoch 3 has replaced the member list")
		}
	}
}

func TestTakeoverNumberOnlyRises(t *testing.T) {
	stores(t, func(t *testing.T, s *store.Store) {
		l := ledger.Open(s, name)
		if _, err := l.Takeover(t.Context()); !errors.Is(err, ledger.ErrNone) {
			t.Fatal(err)
		}
		for _, step := range [][2]uint64{{1, 1}, {3, 3}, {2, 3}} {
			err := l.WriteTakeover(t.Context(), cluster.Takeover{Number: step[0]})
			if got, _ := l.Takeover(t.Context()); err != nil || got.Number != step[1] {
				t.Errorf("after writing %d it is %d: %v", step[0], got.Number, err)
			}
		}
	})
}
