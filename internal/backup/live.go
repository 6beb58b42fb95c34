package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	// probeEvery is the pause between two probes, and stallLimit how long one may take.
	probeEvery = 250 * time.Millisecond
	stallLimit = 2 * time.Second
)

var errStalled = errors.New("the snapshot was given up, because etcd stalled while it was streamed to the store")

// Live says how a snapshot of a running etcd is taken. Until its read transaction ends, etcd cannot
// reuse free pages, and a defragmentation blocks every request. So the snapshot goes to a local file
// first. What does not fit there is streamed, for as long as etcd responds.
type Live struct {
	// Dir is where that file is made; "" is the system's temporary directory.
	Dir string
	// Probe reads from the member's database. Only a probe that times out is a stall. It may be nil.
	Probe func(context.Context) error
	// Streams is told why the file did not take the whole snapshot. It may be nil.
	Streams func(why error)
}

// upload stores the member's snapshot, and fills in sizes and hashes.
func (l Live) upload(ctx context.Context, src Source, dbSize int64, st Store, b *cluster.Backup) error {
	var watch sync.WaitGroup
	defer watch.Wait()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	file, full := newSpool(l.Dir, dbSize)
	if full == nil {
		defer file.file.Close()
	}
	reading, endTransaction := context.WithCancel(ctx)
	defer endTransaction()
	p, err := openPacker(reading, src.Snapshot, sealerOf(st))
	if err != nil {
		return err
	}
	defer p.Close()
	watch.Go(func() { // a snapshot that is read from the database file leaves etcd's stream unfinished
		<-p.feed.ended
		endTransaction()
	})
	object := io.Reader(p)
	if full == nil {
		if object, full, err = file.fill(p); err != nil {
			return err
		}
	}
	if full != nil && l.Streams != nil {
		l.Streams(full)
	}
	if full != nil && l.Probe != nil {
		watch.Go(func() {
			if l.stalls(reading) {
				giveUp(fmt.Errorf("%w; to avoid streaming, make space for a local copy: %w", errStalled, full))
			}
		})
	}
	if err = storePacked(ctx, st, object, p, b); err != nil && errors.Is(context.Cause(ctx), errStalled) {
		return context.Cause(ctx)
	}
	return err
}

// stalls probes etcd until it stalls or ctx ends.
func (l Live) stalls(ctx context.Context) bool {
	for ; ctx.Err() == nil; clock.Sleep(ctx, probeEvery) {
		began := time.Now()
		probe, cancel := context.WithTimeout(ctx, stallLimit)
		err := l.Probe(probe)
		cancel()
		if err != nil && time.Since(began) >= stallLimit {
			return ctx.Err() == nil
		}
	}
	return false
}
