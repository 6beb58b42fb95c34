package mirror

import (
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
)

// prune deletes the first segments, and returns them.
func (b *bucket) prune(last uint64) (segments [][]byte) {
	b.with(func() {
		for n := range last {
			segments = append(segments, b.objects[chain.Key(1, 1, n+1)])
			delete(b.objects, chain.Key(1, 1, n+1))
		}
	})
	return segments
}

// pack moves the first segments into a pack.
func (b *bucket) pack(last uint64) {
	var sizes []uint32
	var body []byte
	for _, segment := range b.prune(last) {
		sizes, body = append(sizes, uint32(len(segment))), append(body, segment...)
	}
	b.with(func() { b.objects[chain.PackKey(1, 1, 1, last, "a")] = append(chain.PackIndex(sizes), body...) })
}

// TestPackedStoreCatchesUp: a store that was down gets exactly the segments that it has missed,
// however few unpacked ones show where its log ends.
func TestPackedStoreCatchesUp(t *testing.T) {
	for name, upkeep := range map[string]func(first, second *bucket){
		"both are packed":      func(first, second *bucket) { first.pack(84); second.pack(84) },
		"only it is packed":    func(_, second *bucket) { second.pack(84) },
		"it ends in a pack":    func(_, second *bucket) { second.pack(100) },
		"one is left unpacked": func(_, second *bucket) { second.pack(99) },
		"both are pruned":      func(first, second *bucket) { first.prune(99); second.prune(99) },
	} {
		for _, missed := range []int{1, 15, 20, 300} {
			run(t, func(r *rig) {
				second := r.stores[1]
				r.ship(100)
				upkeep(r.stores[0], second)
				before := 0
				second.with(func() { second.fails, before = true, len(second.objects) })
				r.ship(missed)
				second.with(func() { second.fails = false })
				time.Sleep(time.Minute)
				_, lag := r.Lags()
				second.with(func() {
					if got := len(second.objects) - before; got != missed || lag.Behind > 0 || len(r.restarts) > 0 {
						t.Errorf("%s: it got %d segments of %d, and lags by %v; %d new chains", name, got, missed, lag, len(r.restarts))
					}
				})
			})
		}
	}
}

// TestPackedSegmentExists: a shipper was paused, and offers a segment that both stores have packed
// since. It is told that the segment exists, and no new chain begins.
func TestPackedSegmentExists(t *testing.T) {
	run(t, func(r *rig) {
		r.ship(10)
		key, data, _ := r.next("the paused shipper")
		r.ship(90)
		r.stores[0].pack(84)
		r.stores[1].pack(84)
		r.newShipper()
		for range 15 {
			if err := r.Create(r.t.Context(), key, data); !errors.Is(err, store.ErrExists) || len(r.restarts) > 0 {
				r.t.Fatalf("%v; %d new chains", err, len(r.restarts))
			}
			time.Sleep(time.Second)
		}
	})
}
