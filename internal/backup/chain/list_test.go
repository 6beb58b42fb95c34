package chain

import (
	"errors"
	"testing"
)

func chainOf(number int, segments ...uint64) Chain {
	c := Chain{Epoch: 1, Number: number}
	for _, n := range segments {
		c.loose = append(c.loose, Part{First: n, Last: n})
	}
	return c
}

func TestMissingBefore(t *testing.T) {
	c := chainOf(1, 3, 4, 8, 9, 11)
	for number, want := range map[uint64]uint64{2: 0, 3: 0, 4: 0, 5: 0, 7: 5, 8: 5, 9: 0, 11: 10, 12: 0, 14: 12} {
		if got, missing := c.MissingBefore(number); missing != (want > 0) || missing && got != want {
			t.Errorf("before %d: %d, %v, want %d", number, got, missing, want)
		}
	}
}

// TestBegin: a chain that has been pruned since it was listed is no failure of the
// store.
func TestBegin(t *testing.T) {
	w := newWriter(t, newCodec(t, nil))
	w.write(w.segment(3, 2))
	there, gone := chainOf(1, 1), chainOf(9, 1)
	if h, err := w.reader().Begin(t.Context(), there); err != nil || h.Number != 1 {
		t.Errorf("it begins with %+v, %v", h, err)
	}
	if h, err := w.reader().Begin(t.Context(), gone); !errors.Is(err, ErrNone) {
		t.Errorf("a chain that is gone begins with %+v, %v", h, err)
	}
}
