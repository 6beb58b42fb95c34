package maintenance

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/volume"
)

// pulseEvery parts two measurements of the disk; pulseFile, in etcd's data
// directory, is what they write.
const (
	pulseEvery = time.Second
	pulseFile  = "quorate.pulse"
)

const (
	// The summary covers pulseWindow, and at least pulseLeast measurements.
	pulseWindow = 10 * time.Second
	pulseLeast  = 3
	// fsyncHung is how long the measurement in progress may take before it alone is the summary.
	fsyncHung = 3 * time.Second
)

// beat is one measurement.
type beat struct {
	ended time.Time
	took  time.Duration
}

// pulse measures how long the disk under etcd takes to make a few bytes durable,
// as etcd's own log has to for each write. It asks the disk itself: etcd's
// figures tell nothing while nobody writes.
type pulse struct {
	mu    sync.Mutex
	beats []beat    // oldest first
	began time.Time // of the measurement under way; zero: none
}

// watchPulse measures until ctx ends. A disk that hangs holds up the measuring
// alone.
func (mt *Maintenance) watchPulse(ctx context.Context) {
	fsync := mt.Fsync
	if fsync == nil {
		fsync = fsyncIn
	}
	for ctx.Err() == nil {
		if s := mt.Latest(); s.Observation.Process.Running && s.Observation.Disk.State == cluster.DiskData && !mt.ReadOnly {
			mt.pulse.begin()
			took, err := fsync(mt.Etcd.DataDir)
			mt.pulse.end(took, err == nil)
		}
		clock.Pause(ctx, pulseEvery)
	}
}

// FsyncFrom returns a probe that writes in own, and not in etcd's directory. It fails if that is on another disk.
func FsyncFrom(own string) func(etcdDir string) (time.Duration, error) {
	return func(etcdDir string) (time.Duration, error) {
		if !volume.Same(own, etcdDir) {
			return 0, errors.ErrUnsupported
		}
		return fsyncIn(own)
	}
}

// fsyncIn writes a page to a file in dir, durably. It makes no directory.
func fsyncIn(dir string) (time.Duration, error) {
	f, err := os.OpenFile(filepath.Join(dir, pulseFile), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	began := time.Now()
	page := []byte(began.UTC().Format(time.RFC3339Nano) + "\n")
	if _, err = f.WriteAt(page, 0); err == nil {
		err = fileutil.Fdatasync(f)
	}
	return time.Since(began), err
}

func (p *pulse) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Now()
}

func (p *pulse) end(took time.Duration, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Time{}
	if !ok {
		return
	}
	p.beats = append(p.beats, beat{time.Now(), max(took, time.Microsecond)}) // 0 means not measured
	for len(p.beats) > pulseLeast && time.Since(p.beats[0].ended) >= pulseWindow {
		p.beats = p.beats[1:]
	}
}

// now returns the summary and the last measurement. The summary is zero until there are enough.
func (p *pulse) now() (f cluster.Timing, last time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if under := time.Since(p.began); !p.began.IsZero() && under >= fsyncHung {
		return cluster.Timing{Low: under, Median: under, High: under}, under
	}
	var took []time.Duration
	for _, b := range p.beats {
		took, last = append(took, b.took), b.took
	}
	if len(took) >= pulseLeast {
		f = cluster.Summarize(took, 8)
	}
	return f, last
}

// Writing returns how long the test write that is in progress has taken, or 0.
func (mt *Maintenance) Writing() time.Duration {
	mt.pulse.mu.Lock()
	defer mt.pulse.mu.Unlock()
	if mt.pulse.began.IsZero() {
		return 0
	}
	return time.Since(mt.pulse.began)
}

// LastWrite returns how long the last completed test write took, or 0.
func (mt *Maintenance) LastWrite() time.Duration {
	mt.pulse.mu.Lock()
	defer mt.pulse.mu.Unlock()
	if n := len(mt.pulse.beats); n > 0 {
		return mt.pulse.beats[n-1].took
	}
	return 0
}

func (p *pulse) seconds() float64 {
	_, took := p.now()
	return took.Seconds()
}
