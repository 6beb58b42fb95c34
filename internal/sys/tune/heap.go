package tune

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/quorate/quorate/internal/sys/limits"
)

const (
	// smallHeap is the live size below which collecting often costs a quiet process little.
	smallHeap = 32 << 20
	// A process is busy if it allocates busyBytes within a period, as etcd does for about 100 puts a second.
	busyBytes  = 16 << 20
	busyPeriod = 10 * time.Second

	mostPercent = 400
)

// GC says how much memory a process trades for CPU time.
type GC struct {
	Small, Large int // GOGC of a quiet process, by the size of its heap
	// Spare is how many bytes a busy process's heap may grow beyond Large before a collection.
	// Without it, a small heap is collected several times a second.
	Spare uint64
}

// heap is Go's account of memory, in bytes.
type heap struct {
	live      uint64 // at the last collection
	allocated uint64 // since the start
}

func readHeap() heap {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return heap{s[0].Value.Uint64(), s[1].Value.Uint64()}
}

// pacer chooses GOGC.
type pacer struct {
	GC
	allocated uint64 // before this period
	wasBusy   bool   // in the last period
}

// newPacer takes at most a sixteenth of a memory limit, which may have been chosen for plain etcd.
func newPacer(gc GC, uses []limits.Use) *pacer {
	p := &pacer{GC: gc}
	for _, u := range uses {
		if u.Resource == limits.Memory {
			p.Spare = min(p.Spare, u.Limit/16)
		}
	}
	return p
}

func (p *pacer) isBusy(h heap) bool { return h.allocated-p.allocated >= busyBytes }
func (p *pacer) endPeriod(h heap)   { p.allocated, p.wasBusy = h.allocated, p.isBusy(h) }

func (p *pacer) percent(h heap) int {
	switch {
	case p.wasBusy || p.isBusy(h):
		return min(p.Large+int(100*p.Spare/max(h.live, 1)), mostPercent) / 10 * 10 // each change stops the world
	case h.live < smallHeap:
		return p.Small
	}
	return p.Large
}

// Pace sets GOGC until ctx ends, and shrinks a small heap at once when a load has gone. It also looks
// after each collection, because the timer would be too late for a heap that grows quickly.
func (gc GC) Pace(ctx context.Context) {
	collected := make(chan struct{}, 1)
	collected <- struct{}{}
	periods := time.Tick(busyPeriod)
	p := newPacer(gc, limits.OfControlGroups(os.Getpid()))
	for last := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-periods:
			p.endPeriod(readHeap())
		case <-collected:
			runtime.AddCleanup(new(*byte), func(c chan struct{}) { c <- struct{}{} }, collected)
		}
		if percent := p.percent(readHeap()); percent != last {
			debug.SetGCPercent(percent)
			if percent == p.Small && p.allocated > 0 { // not while the process starts
				debug.FreeOSMemory()
			}
			last = percent
		}
	}
}
