package tune

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"

	"github.com/quorate/quorate/internal/sys/limits"
)

var etcd = GC{Small: 25, Large: 100, Spare: 64 << 20}

func TestGCPercent(t *testing.T) {
	for live, want := range map[uint64][2]int{0: {25, 400}, 4 << 20: {25, 400}, 32 << 20: {100, 300}, 128 << 20: {100, 150}, 8 << 30: {100, 100}} {
		p := newPacer(etcd, nil)
		if got := [2]int{p.percent(heap{live, busyBytes - 1}), p.percent(heap{live, busyBytes})}; got != want {
			t.Errorf("%d MiB live: GOGC is %v when quiet and when busy, want %v", live>>20, got, want)
		}
	}
}

// TestOnlyTheSpareIsAdded: a large heap keeps its low GOGC under load.
func TestOnlyTheSpareIsAdded(t *testing.T) {
	p := newPacer(GC{Small: 40, Large: 40, Spare: 16 << 20}, nil)
	for live, want := range map[uint64][2]int{8 << 20: {40, 240}, 1 << 30: {40, 40}} {
		if got := [2]int{p.percent(heap{live, 0}), p.percent(heap{live, busyBytes})}; got != want {
			t.Errorf("%d MiB live: GOGC is %v when quiet and when busy, want %v", live>>20, got, want)
		}
	}
}

func TestSpareHeapUnderALimit(t *testing.T) {
	p := newPacer(etcd, []limits.Use{{Resource: limits.Tasks, Limit: 50}, {Resource: limits.Memory, Limit: 256 << 20}, {Resource: limits.Memory, Limit: 8 << 30}})
	if got := p.percent(heap{32 << 20, busyBytes}); got != 150 {
		t.Errorf("GOGC is %d, want 150", got)
	}
}

func TestHeapShrinksAfterLoad(t *testing.T) {
	p := newPacer(etcd, nil)
	h := heap{live: 4 << 20, allocated: 1 << 30}
	for _, want := range []int{400, 25} {
		h.allocated += 1 << 20
		if p.endPeriod(h); p.percent(h) != want {
			t.Errorf("GOGC is %d, want %d", p.percent(h), want)
		}
	}
}

// TestGCFollowsTheHeap: a heap that grows gets a lower GOGC, and so never multiplies by five.
func TestGCFollowsTheHeap(t *testing.T) {
	before, ended := debug.SetGCPercent(100), make(chan struct{})
	t.Cleanup(func() {
		<-ended
		debug.SetGCPercent(before)
	})
	go func() {
		defer close(ended)
		etcd.Pace(t.Context())
	}()
	gogc := func() uint64 {
		runtime.GC()
		percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(percent)
		return percent[0].Value.Uint64()
	}
	await(t, "a small heap has another GOGC", func() bool { return gogc() > 200 || gogc() == 25 })
	large := make([]byte, etcd.Spare)
	await(t, "a large heap at most triples", func() bool { return gogc() >= 100 && gogc() <= 200 })
	runtime.KeepAlive(large)
}
