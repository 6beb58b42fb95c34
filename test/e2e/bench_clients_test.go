//go:build integration

package e2e

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// BenchmarkWatchBesideReads compares the time from a put to its event, on a connection that also
// carries eight readers of 8 MiB each. The put takes another connection.
func BenchmarkWatchBesideReads(b *testing.B) {
	ours, theirs := startOurs(b), startTheirs(b)
	watchers := []*clientv3.Client{ours.dial(b, 0), theirs.dial(b, 0)}
	writers := []*clientv3.Client{ours.dial(b, 0, 1, 2), theirs.dial(b, 0, 1, 2)}
	for _, c := range writers {
		fill(b, c, 8)
	}
	for b.Loop() {
		var delays [2][]float64
		for range pairs {
			for side := range delays {
				delays[side] = append(delays[side], watchDelays(b, watchers[side], writers[side])...)
			}
		}
		for _, percent := range []int{50, 99} {
			at := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)*percent/100] }
			ours, theirs := at(delays[0]), at(delays[1])
			row(b, fmt.Sprintf("p%d from a put to its event beside large reads, of %d and %d events", percent, len(delays[0]), len(delays[1])), "%.0f ms", ours, theirs, ours/theirs, "")
		}
	}
}

// watchDelays returns the milliseconds of one turn's events.
func watchDelays(b *testing.B, watcher, writer *clientv3.Client) (delays []float64) {
	ctx, cancel := context.WithCancel(b.Context())
	var readers sync.WaitGroup
	defer readers.Wait()
	defer cancel()
	events := watcher.Watch(ctx, "watched", clientv3.WithCreatedNotify())
	<-events
	for range 8 {
		readers.Go(func() {
			for ctx.Err() == nil {
				if _, err := watcher.Get(ctx, "fill/", clientv3.WithPrefix(), clientv3.WithSerializable()); err != nil && ctx.Err() == nil {
					b.Error(err)
					return
				}
			}
		})
	}
	for began := time.Now(); time.Since(began) < 2*time.Second; {
		sent := time.Now()
		_, err := writer.Put(ctx, "watched", "v")
		must(b, err)
		event := <-events
		must(b, event.Err())
		delays = append(delays, float64(time.Since(sent))/1e6)
	}
	return delays
}
