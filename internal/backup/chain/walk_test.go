package chain

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// TestWalk: an undisturbed chain is read whole, from any index of it.
func TestWalk(t *testing.T) {
	w := newWriter(t, newCodec(t, nil))
	for i := range 9 {
		w.write(w.segment(1+i*3, 2+uint64(i)/4))
	}
	ctx := context.Background()
	chains, err := List(ctx, w.st, 1)
	if err != nil || len(chains) != 1 || chains[0].First() != 1 || chains[0].Last() != 9 || chains[0].Size() == 0 {
		t.Fatalf("listed %v, %v", chains, err)
	}
	if end, err := w.reader().End(ctx, 1); err != nil || end != w.end {
		t.Errorf("it ends at %v, %v: want %v", end, err, w.end)
	}
	for index := base.Index; index < w.end.Index; index++ {
		from, err := w.reader().From(ctx, chains[0], index)
		if err != nil {
			t.Fatal(err)
		}
		got, err := w.walk(from, 9)
		if err != nil || len(got) == 0 || got[0] > index+1 || got[len(got)-1] != w.end.Index || !slices.Contains(got, index+1) {
			t.Errorf("after %d: %v, %v", index, got, err)
		}
	}
	if _, err := w.reader().From(ctx, chains[0], w.end.Index); !errors.Is(err, ErrNone) {
		t.Errorf("after the end: %v", err)
	}
	if at, err := w.reader().From(ctx, chains[0], base.Index-1); !errors.Is(err, ErrGap) || at.Number != 0 || at.Index != base.Index {
		t.Errorf("from before the chain: %v, %v", at, err)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	for _, err := range w.reader().Walk(ended, base, 9) {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("after the end of the context: %v", err)
		}
	}
}

// TestDamage: what a store may do to a chain is found, and all before it is
// still yielded.
func TestDamage(t *testing.T) {
	ctx := context.Background()
	for name, row := range map[string]struct {
		do     func(st *store.Store, key func(uint64) string) error
		intact uint64 // the last good index
	}{
		"a segment is missing": {func(st *store.Store, key func(uint64) string) error { return st.Delete(ctx, key(3)) }, 20},
		"two are swapped": {func(st *store.Store, key func(uint64) string) error {
			a, err := st.Read(ctx, key(2))
			b, err2 := st.Read(ctx, key(4))
			return errors.Join(err, err2, st.Put(ctx, key(2), b), st.Put(ctx, key(4), a))
		}, 15},
		"one is empty": {func(st *store.Store, key func(uint64) string) error { return st.Put(ctx, key(4), nil) }, 25},
		"one is of a log that never was": {func(st *store.Store, key func(uint64) string) error {
			c := NewCodec(nil)
			raw, err := st.Read(ctx, key(3))
			if err != nil {
				return err
			}
			s, _, err := c.Decode(ctx, raw)
			if err != nil {
				return err
			}
			s.Entries[2].Data = []byte("forged")
			object, _, err := c.Encode(s)
			return errors.Join(err, st.Put(ctx, key(3), object))
		}, 25},
	} {
		w := newWriter(t, newCodec(t, nil))
		for range 5 {
			w.write(w.segment(5, 2))
		}
		if err := row.do(w.st, func(n uint64) string { return Key(1, 1, n) }); err != nil {
			t.Fatal(err)
		}
		got, err := w.walk(base, 5)
		if !errors.Is(err, ErrDamaged) || len(got) == 0 || got[len(got)-1] != row.intact {
			t.Errorf("%s: up to %v, %v", name, got, err)
		}
	}
}

// faulty is a store whose first answers for a segment are spoilt on their way.
type faulty struct {
	Objects
	mu     sync.Mutex
	key    string
	faults []func([]byte) ([]byte, error)
}

func (f *faulty) Read(ctx context.Context, key string) ([]byte, error) {
	object, err := f.Objects.Read(ctx, key)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil || key != f.key || len(f.faults) == 0 {
		return object, err
	}
	spoil := f.faults[0]
	f.faults = f.faults[1:]
	return spoil(object)
}

// TestWalkInsists: what a restore reads for an hour is not given up for one answer. What
// is told twice is so.
func TestWalkInsists(t *testing.T) {
	broken := func([]byte) ([]byte, error) { return nil, errors.New("unexpected EOF") }
	gone := func([]byte) ([]byte, error) { return nil, store.ErrNotFound }
	flipped := func(b []byte) ([]byte, error) { b[len(b)-1] ^= 1; return b, nil }
	type faults = []func([]byte) ([]byte, error)
	for name, row := range map[string]struct {
		faults  faults
		whole   bool
		damaged bool
	}{
		"fails three times":         {faults{broken, broken, broken}, true, false},
		"fails for long":            {faults{broken, broken, broken, broken, broken}, false, false},
		"says once that it is gone": {faults{gone}, true, false},
		"says so, and has failed":   {faults{broken, gone, broken}, true, false},
		"says so twice":             {faults{gone, gone}, false, true},
		"a bit flips on the way":    {faults{flipped}, true, false},
		"it is another time, too":   {faults{flipped, flipped}, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWriter(t, newCodec(t, nil))
				for range 5 {
					w.write(w.segment(5, 2))
				}
				r := w.reader()
				r.Objects = &faulty{Objects: w.st, key: Key(1, 1, 3), faults: row.faults}
				n := 0
				var failed error
				for _, err := range r.Walk(t.Context(), base, 5) {
					if failed = err; err == nil {
						n++
					}
				}
				if whole := failed == nil && n == 5; whole != row.whole || !whole && n != 2 || errors.Is(failed, ErrDamaged) != row.damaged {
					t.Errorf("%d segments, %v", n, failed)
				}
			})
		})
	}
}

// TestEndOfBrokenChain: nothing may be added to a chain whose end is not whole.
func TestEndOfBrokenChain(t *testing.T) {
	ctx := context.Background()
	for name, row := range map[string]struct {
		do func(*writer) error
	}{
		"a hole":              {func(w *writer) error { return w.st.Delete(ctx, Key(1, 1, 2)) }},
		"the last is damaged": {func(w *writer) error { return w.st.Put(ctx, Key(1, 1, 3), []byte("{}\n\n")) }},
	} {
		w := newWriter(t, newCodec(t, nil))
		for range 3 {
			w.write(w.segment(5, 2))
		}
		if err := row.do(w); err != nil {
			t.Fatal(err)
		}
		end, err := w.reader().End(ctx, 1)
		if !errors.Is(err, ErrDamaged) || end != (cluster.LogEnd{Epoch: 1, Chain: 1}) {
			t.Errorf("%s: %v, %v", name, end, err)
		}
	}
	w := newWriter(t, newCodec(t, nil))
	if end, err := w.reader().End(ctx, 1); err != nil || end != (cluster.LogEnd{}) {
		t.Errorf("no chain: %v, %v", end, err)
	}
}
