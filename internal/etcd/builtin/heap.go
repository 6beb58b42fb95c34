package builtin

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
	// spareHeap is how much a busy etcd's heap may grow beyond Go's default before a collection. By
	// default it only doubles, so a small one is collected several times a second.
	spareHeap = 64 << 20
	// smallHeap is the live size below which collecting often costs a quiet etcd little.
	smallHeap = 32 << 20
	// etcd is busy if it allocates busyBytes within a period, as about 100 puts a second do.
	busyBytes  = 16 << 20
	busyPeriod = 10 * time.Second

	defaultPercent = 100
	quietPercent   = 25
	mostPercent    = 400
)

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
	spare     uint64 // see spareHeap
	allocated uint64 // before this period
	wasBusy   bool   // in the last period
}

// newPacer takes at most a sixteenth of a memory limit, which may have been chosen for plain etcd.
func newPacer(uses []limits.Use) *pacer {
	p := &pacer{spare: spareHeap}
	for _, u := range uses {
		if u.Resource == limits.Memory {
			p.spare = min(p.spare, u.Limit/16)
		}
	}
	return p
}

func (p *pacer) isBusy(h heap) bool { return h.allocated-p.allocated >= busyBytes }
func (p *pacer) endPeriod(h heap)   { p.allocated, p.wasBusy = h.allocated, p.isBusy(h) }

func (p *pacer) percent(h heap) int {
	switch {
	case p.wasBusy || p.isBusy(h):
		return int(min(defaultPercent+100*p.spare/max(h.live, 1), mostPercent)) / 10 * 10 // each change stops the world
	case h.live < smallHeap:
		return quietPercent
	}
	return defaultPercent
}

// paceGC sets GOGC until ctx ends, and shrinks a small heap at once when a load has gone. It also looks
// after each collection, because the timer would be too late for a heap that grows quickly.
func paceGC(ctx context.Context) {
	collected := make(chan struct{}, 1)
	collected <- struct{}{}
	periods := time.Tick(busyPeriod)
	p := newPacer(limits.OfControlGroups(os.Getpid()))
	for last := defaultPercent; ; {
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
			if percent == quietPercent && p.allocated > 0 { // not while etcd starts
				debug.FreeOSMemory()
			}
			last = percent
		}
	}
}
