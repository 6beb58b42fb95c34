package chain

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// overtaken is a store in which something happens right before one of the requests.
type overtaken struct {
	*store.Store
	before   int64 // counted from 0
	event    func()
	requests atomic.Int64
}

func (o *overtaken) count() {
	if o.requests.Add(1) == o.before+1 {
		o.event()
	}
}

func (o *overtaken) happened() bool { return o.requests.Load() > o.before }

func (o *overtaken) Read(ctx context.Context, key string) ([]byte, error) {
	o.count()
	return o.Store.Read(ctx, key)
}

func (o *overtaken) List(ctx context.Context, prefix string) ([]store.Object, error) {
	o.count()
	return o.Store.List(ctx, prefix)
}

func (o *overtaken) ListFrom(ctx context.Context, prefix, after string, limit int) ([]store.Object, error) {
	o.count()
	return o.Store.ListFrom(ctx, prefix, after, limit)
}

// TestPackingBetweenTwoRequests: before each request of a question in turn, the log grows and is
// packed. The answer is right every time. Segments 140 and 141 are really lost.
func TestPackingBetweenTwoRequests(t *testing.T) {
	codec := NewCodec(nil)
	holds := func(number uint64) func(*packing, Objects) (any, error) {
		return func(_ *packing, st Objects) (any, error) { return Holds(t.Context(), st, Key(1, 1, number)) }
	}
	absent := func(p *packing, st Objects) (any, error) {
		stretches, err := Absent(t.Context(), st, 10, p.end)
		var numbers []uint64
		for _, s := range stretches {
			numbers = append(numbers, s.First, s.Last)
		}
		return numbers, err
	}
	for name, row := range map[string]struct {
		segments int
		ask      func(*packing, Objects) (any, error)
		want     string
	}{
		"a segment":      {150, holds(10), "true"},
		"a lost segment": {150, holds(140), "false"},
		"a stretch":      {150, absent, "[140 141]"},
		"a long stretch": {page + 50, absent, "[140 141]"},
	} {
		for request, happened := 0, true; happened; request++ {
			p := newPacking(t, codec, row.segments)
			must(t, p.st.Delete(t.Context(), Key(1, 1, 140)))
			must(t, p.st.Delete(t.Context(), Key(1, 1, 141)))
			st := &overtaken{Store: p.st, before: int64(request), event: func() { p.grow(100); must(t, p.pack(240)) }}
			if got, err := row.ask(p, st); err != nil || fmt.Sprint(got) != row.want {
				t.Errorf("%s, packed before request %d: %v, want %s: %v", name, request, got, row.want, err)
			}
			happened = st.happened()
		}
	}
}

// TestAbsentInAnOldChain: a long pruned beginning costs no requests.
func TestAbsentInAnOldChain(t *testing.T) {
	const pruned = 1_000_000
	p := newPacking(t, nil, 0)
	must(t, p.st.Create(t.Context(), Key(1, 1, pruned+1), []byte("x")))
	st := &overtaken{Store: p.st, before: 10, event: func() { t.Error("more than ten requests") }}
	got, err := Absent(t.Context(), st, 1, cluster.LogEnd{Epoch: 1, Chain: 1, Number: pruned + 1})
	if err != nil || !slices.Equal(got, []Part{{First: 1, Last: pruned}}) {
		t.Errorf("%v: %v", got, err)
	}
}

// TestEndDuringPacking: a pack beyond the listed end is no damage if the log has grown meanwhile.
func TestEndDuringPacking(t *testing.T) {
	codec := NewCodec(nil)
	for request, happened := 0, true; happened; request++ {
		p := newPacking(t, codec, 10)
		st := &overtaken{Store: p.st, before: int64(request), event: func() { p.grow(100); must(t, p.pack(100)) }}
		end, err := Reader{Objects: st, Codec: codec, Cluster: "test"}.End(t.Context(), 1)
		if err != nil || end.Number != 10 && end.Number != 110 {
			t.Errorf("packed before request %d: the log ends at segment %d: %v", request, end.Number, err)
		}
		happened = st.happened()
	}
}

func (p *packing) grow(segments int) {
	for range segments {
		p.write(p.segment(1, 2))
	}
}
