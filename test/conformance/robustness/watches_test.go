//go:build integration

package robustness

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/client"

	"github.com/quorate/quorate/test/conformance/rig"
)

// watches last for a whole history. The built-in etcd sends progress notifications of its own, so
// each stream has a busy watch, a quiet one, late ones and requests for progress.
type watches struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	streams []*stream
	// askForProgress is off beside plain etcd, whose answer can reach a later watch before its events.
	askForProgress bool
}

// stream is the watches of one client.
type stream struct {
	endpoints []string
	reached   atomic.Int64 // by its watch on all keys
}

func newWatches(ctx context.Context, askForProgress bool) *watches {
	w := &watches{askForProgress: askForProgress}
	w.ctx, w.cancel = context.WithCancel(ctx)
	return w
}

func (w *watches) start(c *client.RecordingClient, endpoints []string) {
	s := &stream{endpoints: endpoints}
	w.streams = append(w.streams, s)
	w.follow(c, "", &s.reached)
	w.follow(c, "quiet", new(atomic.Int64))
	if w.askForProgress {
		w.repeat(func() { _ = c.RequestProgress(w.ctx) }) // it fails while the member is away
	}
	w.repeat(func() {
		ctx, cancel := context.WithTimeout(w.ctx, 300*time.Millisecond)
		defer cancel()
		for range c.Watch(ctx, "", max(2, s.reached.Load()-20), true, true, true) {
		}
	})
}

// follow watches a prefix. The client resumes by itself, except after a compaction.
func (w *watches) follow(c *client.RecordingClient, prefix string, reached *atomic.Int64) {
	next := int64(2)
	w.repeat(func() {
		for reply := range c.Watch(w.ctx, prefix, next, true, true, false) {
			next = max(next, reply.CompactRevision)
			for _, e := range reply.Events {
				next = e.Kv.ModRevision + 1
				reached.Store(e.Kv.ModRevision)
			}
		}
	})
}

func (w *watches) repeat(f func()) {
	w.running.Go(func() {
		for ; w.ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			f()
		}
	})
}

func (w *watches) newest() (revision int64) {
	for _, s := range w.streams {
		revision = max(revision, s.reached.Load())
	}
	return revision
}

// finish ends the watches once they have the last write. The validators accept a watch that stalls.
func (w *watches) finish(c *rig.Cluster, last int64) {
	for _, s := range w.streams {
		terminated := slices.ContainsFunc(c.All, func(m *rig.Machine) bool {
			return !slices.Contains(c.Members, m) && slices.Equal(s.endpoints, []string{m.Endpoint()})
		})
		c.Await("the last event", func(context.Context) error {
			if reached := s.reached.Load(); reached < last && !terminated {
				return fmt.Errorf("the watch on %v is at revision %d of %d", s.endpoints, reached, last)
			}
			return nil
		})
	}
	w.cancel()
	w.running.Wait()
}
