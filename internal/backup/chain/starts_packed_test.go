package chain

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func (v *markedBucket) ship(in id, first, last uint64) {
	for n := first; n <= last; n++ {
		v.objects[in.key(n)] = []byte{1}
	}
}

func (v *markedBucket) delete(in id, first, last uint64) {
	for n := first; n <= last; n++ {
		v.objects[in.key(n)] = nil
	}
}

func (v *markedBucket) pack(in id, first, last uint64) {
	v.objects[PackKey(in.epoch, in.chain, first, last, "a")] = []byte{1}
	v.delete(in, first, last)
}

// Each case changes the log after the hint was written. Listings must still find every object,
// with that hint and without one. They pass about 6,000 markers if they trust the hint alone.
func TestListAroundMarkers(t *testing.T) {
	one, two, later := id{1, 1}, id{1, 2}, id{3, 1}
	const few = 3 * atOnce
	for name, c := range map[string]struct {
		change func(v *markedBucket)
		most   int // markers that one listing passes
	}{
		"packed":                  {func(v *markedBucket) { v.pack(one, 1, 3000); v.pack(one, 3001, 6000) }, few},
		"pruned, and packed":      {func(v *markedBucket) { v.delete(one, 1, 3000); v.pack(one, 3001, 6000) }, few},
		"a damaged segment stays": {func(v *markedBucket) { v.pack(one, 1, 2998); v.pack(one, 3001, 6000) }, few + thousand},
		"the first segment stays": {func(v *markedBucket) { v.pack(one, 2, 6000) }, few + thousand},
		"many segments stay":      {func(v *markedBucket) { v.pack(one, 1, 3000); v.pack(one, 5900, 6000) }, few + 101},
		"many stay at the front":  {func(v *markedBucket) { v.delete(one, 1, 10); v.pack(one, 5900, 6000) }, few + 111},
		"the packer was killed": {func(v *markedBucket) {
			v.pack(one, 1, 5900)
			v.pack(one, 5901, 6000)
			v.ship(one, 5910, 6000)
		}, few},
		"the packer was killed at its last segments": {func(v *markedBucket) { v.pack(one, 1, 6000); v.ship(one, 5985, 5985) }, few},
		"later chains are packed": {func(v *markedBucket) {
			v.pack(one, 1, 6000)
			v.ship(two, 1, 1)
			v.pack(later, 1, 6000)
			v.ship(later, 6001, 6001)
		}, few},
	} {
		for _, hinted := range []bool{true, false} {
			v := &markedBucket{objects: map[string][]byte{}}
			if v.ship(one, 1, 1000); hinted {
				must(t, NoteStarts(t.Context(), v))
			}
			v.ship(one, 1001, 6010)
			c.change(v)
			every, _ := listEvery(t.Context(), v, Prefix)
			want, _ := every.chains(nil)
			v.scanned = 0
			if got, err := ListEvery(t.Context(), v); err != nil || !reflect.DeepEqual(got, want) || v.scanned > c.most {
				t.Errorf("%s, hint %t: listed %d of %d chains past %d markers, and they differ: %t; %v", name, hinted, len(got), len(want), v.scanned, !reflect.DeepEqual(got, want), err)
			}
			last := want[len(want)-1]
			v.scanned = 0
			if got, err := ListAfter(t.Context(), v, cluster.LogEnd{Epoch: last.Epoch}); err != nil || !reflect.DeepEqual(got, want[len(want)-1:]) || v.scanned > c.most {
				t.Errorf("%s, hint %t: the last epoch differs, or its listing passed %d markers: %v", name, hinted, v.scanned, err)
			}
			v.scanned = 0
			if end, err := LastOf(t.Context(), v, last.Epoch); err != nil || end.Number != last.Last() || v.scanned > few+100 {
				t.Errorf("%s, hint %t: found the end at %d past %d markers, want %d: %v", name, hinted, end.Number, v.scanned, last.Last(), err)
			}
		}
	}
}

func TestExpiredChainCostsOnlyItsOwnMarkers(t *testing.T) {
	v, old, current := &markedBucket{objects: map[string][]byte{}}, id{1, 1}, id{1, 2}
	for _, in := range []id{old, current} {
		v.delete(in, 1, 1000)
		v.ship(in, 1001, 1005)
	}
	must(t, NoteStarts(t.Context(), v))
	v.delete(old, 1001, 1005)
	v.scanned = 0
	must(t, NoteStarts(t.Context(), v))
	if v.scanned != 5 || v.wantWhole(t, "after the expiry") > 0 {
		t.Errorf("passed %d markers", v.scanned)
	}
}

// A pruner that is killed writes no hint, and leaves no pack that shows how far it came.
func TestNoteChainRepairsStarts(t *testing.T) {
	v, in := &markedBucket{objects: map[string][]byte{}}, id{1, 1}
	end := cluster.LogEnd{Epoch: 1, Chain: 1, Number: 300}
	v.ship(in, 1, end.Number)
	must(t, NoteChain(t.Context(), v, end))
	v.delete(in, 1, 200)
	must(t, NoteChain(t.Context(), v, end))
	if scanned := v.wantWhole(t, "after the repair"); scanned > 0 {
		t.Errorf("passed %d markers", scanned)
	}
}

// The manual says to delete the hint after undeleting segments.
func TestNoteStartsWithoutHintFindsEverything(t *testing.T) {
	v, in := &markedBucket{objects: map[string][]byte{}}, id{1, 1}
	v.ship(in, 50, 60)
	v.pack(in, 3001, 3100)
	v.ship(in, 3101, 3110)
	must(t, NoteStarts(t.Context(), v))
	if chains, err := List(t.Context(), v, 0); err != nil || len(chains) != 1 || chains[0].First() != 50 {
		t.Errorf("listed %v, %v; want a chain from 50 on", chains, err)
	}
}

type unreadable struct{ *markedBucket }

func (unreadable) Read(context.Context, string) ([]byte, error) { return nil, errors.New("503") }

func TestUnreadHintIsKept(t *testing.T) {
	v := &markedBucket{objects: map[string][]byte{hintsKey: []byte("kept")}}
	end := cluster.LogEnd{Epoch: 1, Chain: 1, Number: NoteEvery}
	if NoteChain(t.Context(), unreadable{v}, end) == nil || NoteStarts(t.Context(), unreadable{v}) == nil || string(v.objects[hintsKey]) != "kept" {
		t.Errorf("no error, or the hint is now %q", v.objects[hintsKey])
	}
}
