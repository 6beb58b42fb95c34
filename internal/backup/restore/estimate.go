package restore

import (
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"runtime"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
)

// What a restore takes on two 2 GHz Xeon cores without SHA instructions, besides reading the log.
const (
	unpackSpeed = 120 << 20 // bytes of a database a second
	openSpeed   = 300 << 20 // likewise, to begin a replay on it
	applySpeed  = 60 << 20  // stored bytes of log a second, beside the next two
	perSegment  = 500 * time.Microsecond
	perEntry    = 40 * time.Microsecond
	// referenceWork is what timeWork takes there.
	referenceWork = 85 * time.Millisecond
)

// sampleFor is how long a dry run reads a log that is too long to read whole.
const sampleFor = 2 * time.Second

// timings are what a dry run has measured.
type timings struct {
	// reading is for choosing the plan and for reading all of its log. It includes the store's
	// latency, the checks and the decryption.
	reading time.Duration
	work    time.Duration // see timeWork
	cores   int
	// readSnapshot says that reading includes the snapshot too.
	readSnapshot bool
}

// estimate returns about how long a restore of the plan takes.
func (t timings) estimate(p replay.Plan) time.Duration {
	slowness := t.work.Seconds() / referenceWork.Seconds()
	snapshot, applying := float64(p.Base.Size)/unpackSpeed*slowness, 0.0
	if t.readSnapshot {
		snapshot /= 2 // what is left is to write it
	}
	if p.Segments > 0 {
		entries := p.Last.Index - min(p.Base.Index, p.Last.Index)
		fixed := time.Duration(p.Segments)*perSegment + time.Duration(entries)*perEntry
		snapshot += float64(p.Base.Size) / openSpeed * slowness
		// Applying hashes little and writes much, so a faster processor shortens only about half of it.
		applying = (fixed.Seconds() + float64(p.Bytes)/applySpeed) * max(slowness, (1+slowness)/2)
	}
	// One core applies the log, while all of them read it.
	log := max(applying, t.reading.Seconds()+applying/float64(t.cores))
	return time.Duration((snapshot + log) * float64(time.Second))
}

func newTimings(reading time.Duration, readSnapshot bool) timings {
	return timings{reading: reading, work: timeWork(), cores: runtime.GOMAXPROCS(0), readSnapshot: readSnapshot}
}

// timeWork shows this machine's speed by a fixed amount of sorting and hashing.
func timeWork() time.Duration {
	random, numbers, data := rand.NewPCG(1, 1), make([]uint64, 4096), make([]byte, 128<<10)
	began := time.Now()
	for range 100 {
		for i := range numbers {
			numbers[i] = random.Uint64()
		}
		slices.Sort(numbers)
		data[0] = sha256.Sum256(data)[0]
	}
	return time.Since(began)
}

// timeLog reads the beginning of a plan's log, and returns how long all of it would take.
// The cost depends on both the segments and the entries. An error only ends the sample.
func timeLog(ctx context.Context, log chain.Reader, p replay.Plan) time.Duration {
	began, segments, entries := time.Now(), 0, 0
	for s, err := range log.Walk(ctx, p.From, p.Last.Number) {
		if err != nil || time.Since(began) > sampleFor && segments > 0 {
			break
		}
		segments, entries = segments+1, entries+s.Header.Entries
	}
	if segments == 0 {
		return 0
	}
	bySegments, byEntries := float64(p.Segments)/float64(segments), float64(p.Last.Index-p.From.Index)/float64(entries)
	return time.Duration(float64(time.Since(began)) * (bySegments + byEntries) / 2)
}
