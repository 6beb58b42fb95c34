package chain

import (
	"errors"
	"slices"
	"testing"
)

// TestWhole: without any key one can tell a segment from a damaged or another one.
func TestWhole(t *testing.T) {
	codec := NewCodec(nil)
	object, end, err := codec.Encode(newWriter(t, codec).segment(20, 2))
	if err != nil {
		t.Fatal(err)
	}
	key := Key(end.Epoch, end.Chain, end.Number)
	if err := Whole(key, object); err != nil {
		t.Error(err)
	}
	flipped := slices.Clone(object)
	flipped[len(flipped)-1] ^= 1
	for story, bad := range map[string]error{"another's place": Whole(Key(end.Epoch, end.Chain, 7), object), "a flipped bit": Whole(key, flipped), "cut": Whole(key, object[:9]), "nothing": Whole(key, nil)} {
		if !errors.Is(bad, ErrDamaged) {
			t.Errorf("%s: %v", story, bad)
		}
	}
}
