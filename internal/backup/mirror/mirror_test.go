package mirror

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// bucket is a store in memory that counts requests.
type bucket struct {
	mu           sync.Mutex
	objects      map[string][]byte
	requests     map[string]int
	fails, hangs bool
	down         bool // the agent knows that it does not answer
}

var errOff = errors.New("connection refused")

func (b *bucket) with(change func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change()
}

func (b *bucket) do(ctx context.Context, op string, answer func() error) error {
	time.Sleep(50 * time.Millisecond)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch b.requests[op]++; {
	case b.hangs:
		b.mu.Unlock()
		<-ctx.Done()
		b.mu.Lock()
		return context.Cause(ctx)
	case b.fails:
		return errOff
	}
	return answer()
}

func (b *bucket) read(ctx context.Context, op, key string) (data []byte, err error) {
	err = b.do(ctx, op, func() error {
		if data = b.objects[key]; data == nil {
			return store.ErrNotFound
		}
		return nil
	})
	return data, err
}

func (b *bucket) Read(ctx context.Context, key string) ([]byte, error) {
	return b.read(ctx, "read", key)
}

func (b *bucket) Size(ctx context.Context, key string) (int64, error) {
	data, err := b.read(ctx, "size", key)
	return int64(len(data)), err
}

func (b *bucket) ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error) {
	data, err := b.read(ctx, "read", key)
	if err != nil {
		return nil, err
	}
	return data[offset : offset+length], nil
}

func (b *bucket) List(ctx context.Context, prefix string) (all []store.Object, err error) {
	err = b.do(ctx, "list", func() error {
		for _, key := range slices.Sorted(maps.Keys(b.objects)) {
			if strings.HasPrefix(key, prefix) {
				all = append(all, store.Object{Key: key, Size: int64(len(b.objects[key]))})
			}
		}
		return nil
	})
	return all, err
}

func (b *bucket) Upload(ctx context.Context, key string, r io.Reader) (int64, error) {
	data, _ := io.ReadAll(r)
	return int64(len(data)), b.do(ctx, "upload", func() error {
		b.objects[key] = data
		return nil
	})
}

func (b *bucket) Create(ctx context.Context, key string, data []byte) error {
	return b.do(ctx, "create", func() error {
		if b.objects[key] != nil {
			return store.ErrExists
		}
		b.objects[key] = data
		return nil
	})
}

func (b *bucket) side() Side {
	return Side{Store: b, Reported: func() cluster.Lag { return cluster.Lag{} }, Down: func() (err error) {
		b.with(func() {
			if b.down {
				err = errOff
			}
		})
		return err
	}}
}

// rig is a shipper with two stores.
type rig struct {
	*Pair
	t        *testing.T
	codec    *chain.Codec
	stores   [2]*bucket
	end      cluster.LogEnd
	restarts chan string
	stop     context.CancelFunc
}

func run(t *testing.T, scene func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, end: cluster.LogEnd{Epoch: 1, Chain: 1, SHA256: "base"}, restarts: make(chan string, 9), stop: func() {}}
		r.codec = chain.NewCodec(nil)
		for i := range r.stores {
			r.stores[i] = &bucket{objects: map[string][]byte{}, requests: map[string]int{}}
		}
		r.newShipper()
		defer func() { r.stop(); time.Sleep(time.Minute) }()
		scene(r)
	})
}

// newShipper forgets all but the end of the log.
func (r *rig) newShipper() {
	r.stop()
	time.Sleep(time.Second)
	var ctx context.Context
	ctx, r.stop = context.WithCancel(r.t.Context())
	r.Pair = New(r.stores[0].side(), r.stores[1].side(), func(why string) { r.restarts <- why })
	go r.Run(ctx)
	r.Follow(r.end)
}

func (r *rig) next(by string) (string, []byte, cluster.LogEnd) {
	h := chain.Header{Cluster: "c", Epoch: 1, Chain: 1, Number: r.end.Number + 1, Previous: r.end.SHA256, By: by, Etcd: "3.7.3", From: time.Now(), To: time.Now()}
	if h.Number == 1 {
		h.Base = "backups/base.json"
	}
	data, end, err := r.codec.Encode(chain.Segment{Header: h, Entries: []*raftpb.Entry{{Index: new(h.Number), Term: new(uint64(1))}}})
	if err != nil {
		r.t.Fatal(err)
	}
	return h.Key(), data, end
}

// ship creates n segments at the shipper's pace. None may wait for the other store.
func (r *rig) ship(n int) {
	r.t.Helper()
	for range n {
		key, data, end := r.next("a")
		began := time.Now()
		if err := r.Create(r.t.Context(), key, data); err != nil || time.Since(began) > 200*time.Millisecond {
			r.t.Fatalf("%s took %s: %v", key, time.Since(began), err)
		}
		r.end = end
		time.Sleep(cluster.ShipEvery)
	}
}

func (r *rig) wantEqual() {
	r.t.Helper()
	synctest.Wait()
	a, b := r.stores[0].objects, r.stores[1].objects
	if first, second := r.Lags(); first != (cluster.Lag{}) || second != first || len(a) != int(r.end.Number) ||
		!maps.EqualFunc(a, b, func(x, y []byte) bool { return string(x) == string(y) }) || len(r.restarts) > 0 {
		r.t.Fatalf("of %d segments the stores hold %d and %d; lags %v and %v; %d new chains", r.end.Number, len(a), len(b), first, second, len(r.restarts))
	}
}

// TestOneRequestEach: in steady state each store gets one write for each segment, and nothing else.
func TestOneRequestEach(t *testing.T) {
	run(t, func(r *rig) {
		r.ship(2)
		for _, b := range r.stores {
			b.with(func() { clear(b.requests) })
		}
		for range 100 {
			r.ship(1)
			r.wantEqual()
		}
		for _, b := range r.stores {
			if got := fmt.Sprint(b.requests); got != "map[create:100]" {
				r.t.Errorf("requests: %s", got)
			}
		}
	})
}

// TestEitherStoreDown: the other goes on, and the one that returns catches up without a listing,
// also under a new shipper.
func TestEitherStoreDown(t *testing.T) {
	for i := range 2 {
		for _, hangs := range []bool{false, true} {
			run(t, func(r *rig) {
				off := r.stores[i]
				r.ship(5)
				off.with(func() { off.fails, off.hangs, off.down = true, hangs, hangs })
				r.ship(300)
				first, second := r.Lags()
				if lag := []cluster.Lag{first, second}[i]; lag.Behind < 150*time.Second || lag.Failing == "" || r.UsesCopy() != (i == 0) {
					r.t.Errorf("store %d is down: %v, uses the copy: %v", i, lag, r.UsesCopy())
				}
				r.newShipper()
				off.with(func() { off.fails, off.hangs, off.down = false, false, false })
				r.ship(30)
				if r.wantEqual(); off.requests["list"] > 0 || r.UsesCopy() {
					r.t.Errorf("requests: %v, uses the copy: %v", off.requests, r.UsesCopy())
				}
			})
		}
	}
}

// TestHungWriteIsAbandoned: a write to a store that goes down meanwhile ends in the other.
func TestHungWriteIsAbandoned(t *testing.T) {
	run(t, func(r *rig) {
		r.ship(3)
		first := r.stores[0]
		first.with(func() { first.hangs = true })
		time.AfterFunc(3*time.Second, func() { first.with(func() { first.down = true }) })
		key, data, _ := r.next("a")
		if err := r.Create(r.t.Context(), key, data); err != nil || r.stores[1].objects[key] == nil {
			r.t.Errorf("the copy lacks %s: %v", key, err)
		}
	})
}

// TestGapOfABatch: whichever segments of an interrupted batch are missing, they are filled in.
func TestGapOfABatch(t *testing.T) {
	for arrived := range 1 << batch {
		run(t, func(r *rig) {
			r.ship(40)
			r.stop()
			for n := uint64(11); n <= 40; n++ {
				if n >= 11+batch || arrived&(1<<(n-11)) == 0 {
					delete(r.stores[1].objects, keyOf(r.end, n))
				}
			}
			r.newShipper()
			time.Sleep(time.Minute)
			r.wantEqual()
		})
	}
}

// TestChainsAreNeverMixed: a segment reached only the store before that went down, and the next
// shipper wrote another of that number to the copy. A new chain begins, once.
func TestChainsAreNeverMixed(t *testing.T) {
	run(t, func(r *rig) {
		r.ship(3)
		first := r.stores[0]
		key, data, _ := r.next("the former shipper")
		first.with(func() { first.objects[key], first.fails, first.down = data, true, true })
		r.newShipper()
		r.ship(5)
		first.with(func() { first.fails, first.down = false, false })
		r.ship(30)
		if len(first.objects) != 4 || string(first.objects[key]) != string(data) || len(r.restarts) != 1 {
			r.t.Errorf("the store holds %d segments; %d new chains", len(first.objects), len(r.restarts))
		}
		r.Follow(cluster.LogEnd{Epoch: 1, Chain: 2})
		if r.UsesCopy() {
			r.t.Error("the store still counts as failing, so the new chain's snapshot would go to the copy")
		}
	})
}

// TestNoGapIsWritten: the only store that answers is behind. It gets no segment after the gap,
// and a new chain begins.
func TestNoGapIsWritten(t *testing.T) {
	run(t, func(r *rig) {
		first, second := r.stores[0], r.stores[1]
		r.ship(3)
		second.with(func() { second.fails = true })
		r.ship(3)
		first.with(func() { first.fails, first.down = true, true })
		r.newShipper()
		second.with(func() { second.fails = false })
		key, data, _ := r.next("a")
		for range 15 {
			if err := r.Create(r.t.Context(), key, data); err == nil {
				r.t.Fatal("it was written")
			}
			time.Sleep(time.Second)
		}
		if len(second.objects) != 3 || len(r.restarts) != 1 {
			r.t.Errorf("the copy holds %d segments; %d new chains", len(second.objects), len(r.restarts))
		}
	})
}
