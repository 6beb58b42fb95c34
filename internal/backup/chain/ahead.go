package chain

import (
	"context"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Walk reads ahead to hide the store's latency: as many segments as fit in aheadBytes, going
// by the largest recent one, and between minAhead and maxAhead. Its memory therefore does not
// depend on the length of the log.
const (
	minAhead   = 4
	maxAhead   = 48
	aheadBytes = 8 << 20
)

type reading struct {
	segment Segment
	end     cluster.LogEnd
	err     error
}

// readAhead reads segments concurrently and returns them in order.
type readAhead struct {
	r     Reader
	after cluster.LogEnd // its Number is that of the last segment requested
	last  uint64

	pending []chan reading
	sizes   [maxAhead]int64 // of the most recent segments, decompressed
	taken   int
}

// next returns the next segment. Reads that are still pending end with ctx.
func (q *readAhead) next(ctx context.Context) reading {
	if ctx.Err() != nil {
		return reading{err: context.Cause(ctx)}
	}
	for len(q.pending) <= q.window() && q.after.Number < q.last {
		q.after.Number++
		one, at := make(chan reading, 1), q.after
		q.pending = append(q.pending, one)
		go func() { one <- q.r.insist(ctx, at.Epoch, at.Chain, at.Number) }()
	}
	got := <-q.pending[0]
	q.pending = q.pending[1:]
	q.sizes[q.taken%len(q.sizes)] = got.segment.Size
	q.taken++
	return got
}

// window grows by one with each segment, so that a walk that stops early wastes few requests.
func (q *readAhead) window() int {
	largest := max(1, slices.Max(q.sizes[:]))
	return max(minAhead, min(maxAhead, q.taken, int(aheadBytes/largest)))
}
