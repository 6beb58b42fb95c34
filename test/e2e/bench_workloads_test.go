//go:build integration

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// BenchmarkPuts compares 32 busy clients that put new keys with values of 256 bytes.
func BenchmarkPuts(b *testing.B) {
	for b.Loop() {
		compare(b, "puts", startOurs, putLoad, ">= 1.05", "")
	}
}

func putLoad(b *testing.B, c *contender) func(time.Time, func(time.Duration)) error {
	client := c.dial(b, 0, 1, 2)
	return func(until time.Time, done func(time.Duration)) error {
		return busyClients(b.Context(), 32, until, func(ctx context.Context, w, i int) error {
			key, value, began := fmt.Sprintf("load/%02d/%06d", w, i), halfRandom(256), time.Now()
			_, err := client.Put(ctx, key, value)
			done(time.Since(began))
			return err
		})
	}
}

// halfRandom returns a value of which half compresses.
func halfRandom(size int) string {
	value := make([]byte, size)
	for i := 0; i < size/2; i += 8 {
		for j, r := 0, rand.Uint64(); j < 8; j, r = j+1, r>>8 {
			value[i+j] = byte(r)
		}
	}
	return string(value)
}

// BenchmarkKubernetes compares requests like those of Kubernetes' API server. An operation is one request.
func BenchmarkKubernetes(b *testing.B) {
	for b.Loop() {
		compare(b, "requests like Kubernetes'", startOurs, kubernetesLoad, ">= 1.0", "<= 1.1")
	}
}

// kubernetesLoad has 10,000 objects of 2 KiB below 200 watched prefixes. Of each 100 turns of 32 busy clients,
// 89 update an object if it is unchanged, 10 create an event with a new lease, and one lists 500 objects in pages of 100.
func kubernetesLoad(b *testing.B, c *contender) func(time.Time, func(time.Duration)) error {
	const objects, prefixes, writers = 10_000, 200, 32
	prefix := func(n int) string { return fmt.Sprintf("/registry/pods/%03d/", n) }
	key := func(n int) string { return prefix(n%prefixes) + strconv.Itoa(n) }
	client, revisions := c.dial(b, 0, 1, 2), make([]int64, objects)
	for first := 0; first < objects; first += 100 {
		var puts []clientv3.Op
		for n := first; n < first+100; n++ {
			puts = append(puts, clientv3.OpPut(key(n), halfRandom(2048)))
		}
		r, err := client.Txn(b.Context()).Then(puts...).Commit()
		must(b, err)
		for n := first; n < first+100; n++ {
			revisions[n] = r.Header.Revision
		}
	}
	var updates, events atomic.Int64
	for n := range prefixes {
		watchEach(b, client, prefix(n), func(*clientv3.Event) { events.Add(1) }, clientv3.WithPrefix(), clientv3.WithPrevKV())
	}
	return func(until time.Time, done func(time.Duration)) error {
		timed := func(began time.Time) { done(time.Since(began)) }
		write := func(ctx context.Context, key string, revision int64, options ...clientv3.OpOption) (int64, error) {
			put := clientv3.OpPut(key, halfRandom(2048), options...)
			defer timed(time.Now())
			r, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).Then(put).Else(clientv3.OpGet(key)).Commit()
			if err != nil {
				return 0, err
			}
			if !r.Succeeded {
				return 0, fmt.Errorf("%s is not at revision %d", key, revision)
			}
			return r.Header.Revision, nil
		}
		err := busyClients(b.Context(), writers, until, func(ctx context.Context, w, i int) (err error) {
			switch turn := (i + 3*w) % 100; {
			case turn == 0:
				first := rand.N(prefixes - 10)
				return listPages(ctx, client, prefix(first), prefix(first+10), timed)
			case turn%10 == 5:
				began := time.Now()
				lease, err := client.Grant(ctx, 3600)
				if timed(began); err == nil {
					_, err = write(ctx, fmt.Sprint("/registry/events/", lease.ID), 0, clientv3.WithLease(lease.ID))
				}
				return err
			}
			n := rand.N(objects/writers)*writers + w // each object has one writer
			revisions[n], err = write(ctx, key(n), revisions[n])
			updates.Add(1)
			return err
		})
		if err != nil {
			return err
		}
		return awaitEvents(&events, updates.Load())
	}
}

// listPages reads a range at one revision, 100 keys at a time.
func listPages(ctx context.Context, c *clientv3.Client, from, end string, timed func(began time.Time)) error {
	for revision := int64(0); ; {
		began := time.Now()
		page, err := c.Get(ctx, from, clientv3.WithRange(end), clientv3.WithLimit(100), clientv3.WithRev(revision))
		if timed(began); err != nil || !page.More {
			return err
		}
		if from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"; revision == 0 {
			revision = page.Header.Revision
		}
	}
}

// BenchmarkWatchers compares 5,000 watchers on 100 connections. An operation is one event, timed from the start of its put.
func BenchmarkWatchers(b *testing.B) {
	for b.Loop() {
		compare(b, "events for 5,000 watchers", startOurs, watcherLoad, ">= 1.0", "<= 1.1")
	}
}

// watcherLoad has 50 watchers, on as many connections, for each of 100 keys. Each of 8 busy clients puts 256 bytes
// and waits for the 50 events, so the rate is one that the watchers can sustain.
func watcherLoad(b *testing.B, c *contender) func(time.Time, func(time.Duration)) error {
	const connections, keys, perKey, writers = 100, 100, 50, 8
	key := func(n int) string { return fmt.Sprintf("watched/%03d", n) }
	var arrived [writers]chan time.Time
	for w := range arrived {
		arrived[w] = make(chan time.Time, perKey)
	}
	for conn := range connections {
		client := c.dial(b, conn)
		for i := range keys * perKey / connections {
			n := (conn + i) % keys
			watchEach(b, client, key(n), func(*clientv3.Event) { arrived[n%writers] <- time.Now() })
		}
	}
	client := c.dial(b, 0, 1, 2)
	return func(until time.Time, done func(time.Duration)) error {
		ctx, cancel := context.WithDeadline(b.Context(), until.Add(time.Minute))
		defer cancel()
		return busyClients(ctx, writers, until, func(ctx context.Context, w, i int) error {
			own := (keys - w + writers - 1) / writers
			value, began := halfRandom(256), time.Now()
			if _, err := client.Put(ctx, key(i%own*writers+w), value); err != nil {
				return err
			}
			for range perKey {
				select {
				case at := <-arrived[w]:
					done(at.Sub(began))
				case <-ctx.Done():
					return fmt.Errorf("waiting for an event: %w", ctx.Err())
				}
			}
			return nil
		})
	}
}

// watchEach returns once the watch exists, and then calls each for its events until the client is closed.
func watchEach(b *testing.B, c *clientv3.Client, key string, each func(*clientv3.Event), options ...clientv3.OpOption) {
	responses := c.Watch(b.Context(), key, append(options, clientv3.WithCreatedNotify())...)
	if r := <-responses; !r.Created {
		b.Errorf("watching %s: %v", key, r.Err())
	}
	go func() {
		for r := range responses {
			for _, e := range r.Events {
				each(e)
			}
		}
	}()
}

// awaitEvents makes watchers that fall behind count against the rate.
func awaitEvents(got *atomic.Int64, want int64) error {
	for end := time.Now().Add(time.Minute); got.Load() != want; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			return fmt.Errorf("the watches got %d events for %d updates", got.Load(), want)
		}
	}
	return nil
}
