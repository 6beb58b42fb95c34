package agents

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/agedstore"
)

// bucket is an object store.
type bucket struct {
	name    string
	objects contents
	down    bool      // every request hangs
	upAt    time.Time // when that last ended
	// racy selects the keys for which create-if-absent checks first and writes later. It may be nil.
	racy func(key string) bool
	// archived has the keys that are listed, and cannot be read.
	archived map[string]bool

	latency  time.Duration // of each request over a fast link
	requests agedstore.Requests
	// past has an aged store's log up to its newest snapshot. Only agents see it: no checker, and no fault that copies or deletes objects.
	past *agedstore.Bucket
	// frozenKey ignores writes, so that every agent finds the hint that an earlier release left.
	frozenKey string
	// versioned makes it an S3 bucket, whose listings are slowed by the past's delete markers.
	versioned bool
	// refusedKey cannot be written.
	refusedKey string
	// logListing is how much longer a listing of the log takes.
	logListing time.Duration
	// mostMarkers is the most delete markers that one listing has passed.
	mostMarkers int
}

// contents are a bucket's objects by key. The data is never changed.
type contents map[string]object

type object struct {
	data    []byte
	written time.Time
	keys    func() []string // of the clients, that it holds
}

func newBucket(name string) *bucket {
	return &bucket{name: name, objects: contents{}, latency: baseLatency, past: agedstore.New()}
}

// link is one machine's path to a bucket. The zero value is fast and works.
type link struct {
	latency time.Duration // of each request, besides baseLatency
	fault   linkFault
}

type linkFault string

const (
	works linkFault = ""
	fails linkFault = "fails"
	hangs linkFault = "hangs"
	flaky linkFault = "fails every third request"
	lies  linkFault = "reports failure for writes that succeed"

	noSnapshots linkFault = "fails uploads of snapshots"
	readOnly    linkFault = "fails every write"
)

const (
	baseLatency = 20 * time.Millisecond
	// storeLimit is how long the product waits for a request.
	storeLimit = 10 * time.Second
)

func (l link) String() string {
	if l.fault == works {
		return fmt.Sprintf("takes %s", l.latency+baseLatency)
	}
	return string(l.fault)
}

// setLink changes the machines' path to a bucket.
func (w *world) setLink(b *bucket, l link, ms ...*machine) {
	w.change(fmt.Sprintf("%s %s for %s", b.name, l, names(ms)), func() {
		for _, m := range ms {
			m.links[b], m.linkedAt, w.worstLatency = l, time.Now(), max(w.worstLatency, l.latency)
		}
	})
}

func (w *world) setDown(b *bucket, down bool) {
	w.change(fmt.Sprintf("%s is down: %t", b.name, down), func() { b.down, b.upAt = down, time.Now() })
}

func (w *world) copyOf(b *bucket) contents {
	return locked(w, func() contents { return maps.Clone(b.objects) })
}

// restore replaces everything in a bucket.
func (w *world) restore(b *bucket, c contents) {
	time.Sleep(b.latency) // or a write that a stopped agent has sent would land on the restored objects
	w.loseData(fmt.Sprintf("%s is replaced by %d earlier objects", b.name, len(c)), func() {
		b.objects, w.harmedAt = contents{}, time.Now()
		maps.Copy(b.objects, c)
	})
}

// deletePrefix deletes a part of the cluster's objects.
func (w *world) deletePrefix(b *bucket, prefix string) {
	w.loseData(fmt.Sprintf("%s loses %q", b.name, prefix), func() {
		w.harmedAt = time.Now()
		maps.DeleteFunc(b.objects, func(key string, _ object) bool { return strings.HasPrefix(key, clusterName+"/"+prefix) })
	})
}

// keys returns the sorted keys that begin with the prefix.
func (b *bucket) keys(prefix string) (keys []string) {
	for key := range b.objects {
		if strings.HasPrefix(key, prefix) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// bucketPath is one agent's objectstore.Objects.
type bucketPath struct {
	run *run
	*bucket
}

var errUnavailable = errors.New("503 Service Unavailable")

// do carries out a request halfway through the link's latency. A request that has been sent
// arrives, even if its sender has given up or crashed.
func (p bucketPath) do(ctx context.Context, verb string, q request, apply func() error) error {
	r, w := p.run, p.run.m.w
	q.to, q.bucket = toStore, p.bucket
	if err := errors.Join(r.send(q), ctx.Err()); err != nil {
		return err
	}
	p.requests.Add(verb, q.what)
	var l link
	var failing bool
	w.with(func() {
		if l = r.m.links[p.bucket]; p.down {
			l.fault = hangs
		}
		failing = l.fault == fails || l.fault == readOnly && q.changes || l.fault == flaky && w.nextID()*2654435761>>8%3 == 0 ||
			l.fault == noSnapshots && q.changes && strings.Contains(q.what, "/backups/")
	})
	if l.fault == hangs {
		return errors.Join(r.wait(ctx, tcpLimit), errUnavailable)
	}
	half, err := (l.latency+p.latency)/2, errUnavailable
	if time.Sleep(half); !failing {
		err = locked(w, apply)
	}
	if q.changes && l.fault == lies {
		err = errUnavailable
	}
	if lost := r.wait(ctx, half); lost != nil {
		return lost
	}
	return err
}

func (p bucketPath) Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error {
	w, data := p.run.m.w, slices.Clone(data)
	wasFree := locked(w, func() bool { return p.racy != nil && p.racy(key) && p.objects[key].data == nil })
	return p.do(ctx, "write", request{what: key, data: data, changes: true}, func() error {
		if _, exists := p.objects[key]; exists && onlyIfAbsent && !wasFree {
			return store.ErrExists
		}
		if _, err := p.past.ReadRange(ctx, key, 0, 0); err == nil && onlyIfAbsent {
			return store.ErrExists
		}
		if key == p.refusedKey {
			return errors.New("403 AccessDenied")
		}
		if key == p.frozenKey {
			return nil
		}
		check(p.past.Delete(ctx, key))
		p.objects[key] = object{data, time.Now(), sync.OnceValue(func() []string { return keysIn(key, data) })}
		w.noteWrite(p.run.m, p.bucket, key, data)
		return nil
	})
}

func (p bucketPath) Read(ctx context.Context, key string) ([]byte, error) {
	return p.ReadRange(ctx, key, 0, math.MaxInt64)
}

func (p bucketPath) ReadRange(ctx context.Context, key string, offset, length int64) (data []byte, err error) {
	err = p.do(ctx, "read", request{what: key}, func() (err error) {
		switch o, exists := p.objects[key]; {
		case p.archived[key]:
			err = errors.New("403 InvalidObjectState: the object is archived")
		case p.run.m.blindTo != "" && strings.Contains(key, p.run.m.blindTo):
			err = store.ErrNotFound
		case exists:
			size := int64(len(o.data))
			data = slices.Clone(o.data[min(offset, size):min(offset+length, size)])
		default:
			data, err = p.past.ReadRange(ctx, key, offset, length)
		}
		return err
	})
	return data, err
}

func (p bucketPath) Delete(ctx context.Context, key string) error {
	return p.do(ctx, "delete", request{what: key, changes: true}, func() error {
		delete(p.objects, key)
		return p.past.Delete(ctx, key)
	})
}

// List makes a request for each page.
func (p bucketPath) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return agedstore.ListPages(ctx, p, prefix)
}

func (p bucketPath) ListFrom(ctx context.Context, prefix, after string, limit int) (all []store.Object, err error) {
	err = p.do(ctx, "list", request{what: prefix}, func() error {
		all = must(p.past.ListFrom(ctx, prefix, after, limit))
		for key, o := range p.objects {
			if key > after && strings.HasPrefix(key, prefix) {
				all = append(all, store.Object{Key: key, Size: int64(len(o.data)), ModTime: o.written})
			}
		}
		return nil
	})
	all = agedstore.First(all, limit)
	if err == nil && strings.HasPrefix(prefix, clusterName+"/"+chain.Prefix) {
		err = p.scanLog(ctx, prefix, after, limit, all)
	}
	return all, err
}

// scanLog delays a listing of the log. S3 sends an empty page for every thousand delete markers.
func (p bucketPath) scanLog(ctx context.Context, prefix, after string, limit int, found []store.Object) error {
	delay := locked(p.run.m.w, func() time.Duration {
		markers := p.past.Markers(prefix, after, limit, found)
		p.mostMarkers = max(p.mostMarkers, markers)
		return p.logListing + time.Duration(markers/agedstore.Page)*agedLatency
	})
	if delay == 0 {
		return nil
	}
	return p.run.wait(ctx, delay)
}

func (b *bucket) url() string {
	if b.versioned {
		return "s3://" + b.name
	}
	return "mem://" + b.name
}
