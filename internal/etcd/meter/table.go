package meter

import (
	"bytes"
	"math"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/top"
)

const (
	// Time is cut into slots. The window covers the current one, three whole ones, and part of the oldest.
	slots    = 5
	slotTime = top.Window / (slots - 1)

	ways    = 8   // rows in a bucket
	maxName = 152 // bytes in a row's name

	// overhead is the weight of a message besides its bytes, so that many tiny requests keep a row too.
	overhead = 64
)

// table counts by name in bounded memory. Each bucket is a Space-Saving summary: a new name takes over the
// lightest row and inherits its weight, but not its counts. So counts are never too high, and a name
// with more than an eighth of its bucket's weight always has a row.
type table []bucket

type bucket struct {
	mu       sync.Mutex
	*summary // nil until it counts something, as most stay in a quiet cluster
}

type summary struct {
	slot    int64 // the newest that was written
	hashes  [ways]uint64
	weights [ways][slots]int64
	rows    [ways]row
}

type row struct {
	length  uint8
	name    [maxName]byte
	samples [slots]sample
}

type sample struct {
	top.Counts
	slow int64 // requests
}

func (t table) add(now time.Duration, hash uint64, name []byte, s sample) {
	b := &t[hash%uint64(len(t))]
	b.mu.Lock()
	if b.summary == nil {
		b.summary = new(summary)
	}
	at, i := b.advance(now), b.find(hash, name)
	b.weights[i][at] += s.Bytes() + overhead*(s.Requests+s.Events)
	to := &b.rows[i].samples[at]
	to.Counts, to.slow = to.Plus(s.Counts, 1), to.slow+s.slow
	b.mu.Unlock()
}

// advance clears the slots that have left the window, and returns the current one's index.
func (b *bucket) advance(now time.Duration) int64 {
	for slot := int64(now / slotTime); b.slot < slot; {
		b.slot = max(b.slot+1, slot-slots+1)
		for i := range ways {
			b.weights[i][b.slot%slots], b.rows[i].samples[b.slot%slots] = 0, sample{}
		}
	}
	return b.slot % slots
}

// find returns the name's row, which may have been another's until now.
func (b *bucket) find(hash uint64, name []byte) int {
	for i := range ways {
		if r := &b.rows[i]; b.hashes[i] == hash && bytes.Equal(r.name[:r.length], name) {
			return i
		}
	}
	lightest, least := 0, int64(math.MaxInt64)
	for i := range ways {
		var weight int64
		for _, w := range &b.weights[i] {
			weight += w
		}
		if weight < least {
			lightest, least = i, weight
		}
	}
	r := &b.rows[lightest]
	b.hashes[lightest], r.length, r.samples = hash, uint8(copy(r.name[:], name)), [slots]sample{}
	return lightest
}

// each visits the rows that have counts in the window. It holds no lock meanwhile.
func (t table) each(now time.Duration, visit func(name []byte, s sample)) {
	var rows [ways]row
	for i := range t {
		b := &t[i]
		b.mu.Lock()
		if b.summary == nil {
			b.mu.Unlock()
			continue
		}
		b.advance(now)
		slot := b.slot // a request may have read the clock after us
		rows = b.rows
		b.mu.Unlock()
		left := min(1, float64(time.Duration(slot+1)*slotTime-now)/float64(slotTime))
		for j := range rows {
			if s := rows[j].sum((slot+1)%slots, left); s.Requests+s.Events+s.Bytes() > 0 {
				visit(rows[j].name[:rows[j].length], s)
			}
		}
	}
}

// sum adds up the slots, with only the share of the oldest that is left in the window.
func (r *row) sum(oldest int64, left float64) (sum sample) {
	part := func(n int64) int64 { return int64(math.Round(float64(n) * left)) }
	for i, s := range &r.samples {
		if int64(i) == oldest {
			s = sample{top.Counts{Requests: part(s.Requests), BytesIn: part(s.BytesIn), BytesOut: part(s.BytesOut),
				Time: time.Duration(part(int64(s.Time))), Events: part(s.Events)}, part(s.slow)}
		}
		sum = sample{sum.Plus(s.Counts, 1), sum.slow + s.slow}
	}
	return sum
}
