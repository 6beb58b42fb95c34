package chain

import (
	"bytes"
	"errors"
	"testing"
)

func TestPut(t *testing.T) {
	w := newWriter(t, newCodec(t, nil))
	encode := func(s Segment) ([]byte, string) {
		object, end, err := w.codec.Encode(s)
		if err != nil {
			t.Fatal(err)
		}
		w.end = end
		return object, end.SHA256
	}
	otherFirst, _ := encode(w.segment(4, 2))
	w.end = base
	first, firstHash := encode(w.segment(3, 2))
	afterFirst := w.end
	otherSecond, _ := encode(w.segment(2, 2))
	w.end = afterFirst
	second, _ := encode(w.segment(1, 2))
	cut := func(object []byte) []byte { return object[:len(object)-1] }

	for name, c := range map[string]struct {
		previous, there, put []byte
		known                Known
		want                 Outcome // 0: ErrDamaged
	}{
		"after its predecessor":                {previous: first, put: second, want: Written},
		"the predecessor is pruned":            {put: second, want: Written},
		"the predecessor is damaged":           {previous: cut(first), put: second, want: Written},
		"after another segment":                {previous: otherFirst, put: second, want: Differs},
		"after another one, over a damaged":    {previous: otherFirst, there: cut(second), put: second, want: Differs},
		"the caller knows the predecessor":     {put: second, known: Known{Previous: firstHash}, want: Written},
		"the caller knows another predecessor": {put: second, known: Known{Previous: "other"}, want: Differs},
		"it is there":                          {previous: first, there: second, put: second, want: Same},
		"another is there":                     {previous: first, there: otherSecond, put: second, want: Differs},
		"a damaged one is there":               {previous: first, there: cut(otherSecond), put: second, want: Written},
		"a misplaced one is there":             {previous: first, there: first, put: second, want: Written},
		"the caller has found it damaged":      {previous: first, there: otherSecond, put: second, known: Known{Damaged: true}, want: Written},
		"a damaged one fills a hole":           {previous: first, put: cut(second), want: Written},
		"a damaged one replaces nothing":       {previous: first, there: second, put: cut(second)},
	} {
		t.Run(name, func(t *testing.T) {
			st, key := openStore(t), Key(1, 1, 2)
			for key, object := range map[string][]byte{Key(1, 1, 1): c.previous, key: c.there} {
				if object != nil && st.Create(t.Context(), key, object) != nil {
					t.Fatal("could not prepare", key)
				}
			}
			got, err := Put(t.Context(), st, key, c.put, c.known)
			if got != c.want || errors.Is(err, ErrDamaged) != (c.want == 0) {
				t.Errorf("outcome %d, %v; want %d", got, err, c.want)
			}
			want := c.there
			if c.want == Written {
				want = c.put
			}
			if stored, _ := st.Read(t.Context(), key); !bytes.Equal(stored, want) {
				t.Errorf("the store holds %d bytes, want %d", len(stored), len(want))
			}
		})
	}
}
