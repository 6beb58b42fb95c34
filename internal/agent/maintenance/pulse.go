package maintenance

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// pulseEvery parts two measurements of the disk; pulseFile, in etcd's data
// directory, is what they write.
const (
	pulseEvery = time.Second
	pulseFile  = "quorate.pulse"
)

// pulse measures how long the disk under etcd takes to make a few bytes durable,
// as etcd's own log has to for each write. It asks the disk itself: etcd's
// figures tell nothing while nobody writes.
type pulse struct {
	mu    sync.Mutex
	state plan.Pulse
	last  time.Duration
	began time.Time // of the measurement under way; zero: none
}

// watchPulse measures until ctx ends. A disk that hangs holds up the measuring
// alone.
func (mt *Maintenance) watchPulse(ctx context.Context) {
	for ctx.Err() == nil {
		if s := mt.Latest(); s.Observation.Process.Running && s.Observation.Disk.State == cluster.DiskData && !mt.ReadOnly {
			mt.pulse.begin()
			took, err := fsyncIn(mt.Etcd.DataDir)
			mt.pulse.end(took, err == nil)
		}
		clock.Pause(ctx, pulseEvery)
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
	if ok {
		p.last, p.state = took, p.state.Beat(took)
	}
}

// now is what is known: of a measurement under way, what it has taken so far.
func (p *pulse) now() (slow bool, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.began.IsZero() {
		if under := time.Since(p.began); p.state.Beat(under).Slow && !p.state.Slow || p.state.Slow && under > p.last {
			return true, under
		}
	}
	return p.state.Slow, p.last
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

func (p *pulse) seconds() float64 {
	_, took := p.now()
	return took.Seconds()
}
