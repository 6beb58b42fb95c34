package backup

import (
	"context"
	"crypto/sha256"
	"hash"
	"io"
	"math/rand/v2"
	"runtime"
	"testing"
)

// bigSource streams a database of any size out of nothing.
type bigSource struct{ *fakeSource }

func (s bigSource) Snapshot(context.Context) (io.ReadCloser, error) {
	return io.NopCloser(&bigStream{left: int(s.state.DBSize), h: sha256.New(), r: rand.NewChaCha8([32]byte{1})}), nil
}

type bigStream struct {
	left int
	h    hash.Hash
	r    *rand.ChaCha8
	sum  []byte
	done bool
}

func (b *bigStream) Read(p []byte) (int, error) {
	switch {
	case b.left > 0:
		n := min(len(p), b.left)
		b.r.Read(p[:n/2]) // half of it does not compress
		clear(p[n/2 : n])
		b.h.Write(p[:n])
		b.left -= n
		return n, nil
	case !b.done:
		b.done, b.sum = true, b.h.Sum(nil)
	}
	n := copy(p, b.sum)
	b.sum = b.sum[n:]
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// Memory does not grow with the database, on the way in or out.
func TestMemoryIsBounded(t *testing.T) {
	st, src := newStore(t), bigSource{newFakeSource(1, 4096)}
	src.state.DBSize = 128 << 20
	const limit = 32 << 20
	most := &highWater{}
	most.sample() // the snapshot is packed before the store is asked
	b := mustTake(t, watchedStore{st, most}, src, metaAt(1, testNow))
	if b.Size != 128<<20 || most.bytes > limit {
		t.Errorf("taking %d bytes held %d", b.Size, most.bytes)
	}
	out := &highWater{}
	if err := unpack(t.Context(), st, b, out); err != nil || out.bytes > limit {
		t.Errorf("reading %d bytes held %d: %v", b.Size, out.bytes, err)
	}
	t.Logf("heap: taking %d KiB, reading %d KiB", most.bytes>>10, out.bytes>>10)
}

// highWater samples the live heap now and then, counting from its first sample.
type highWater struct{ calls, first, bytes uint64 }

func (h *highWater) sample() {
	if h.calls++; h.calls%64 != 1 {
		return
	}
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	if h.first == 0 {
		h.first = m.HeapAlloc
	}
	if m.HeapAlloc > h.first {
		h.bytes = max(h.bytes, m.HeapAlloc-h.first)
	}
}

func (h *highWater) Write(p []byte) (int, error) { h.sample(); return len(p), nil }

type watchedStore struct {
	*faulty
	most *highWater
}

func (w watchedStore) Upload(ctx context.Context, key string, r io.Reader) (int64, error) {
	w.most.sample()
	return w.faulty.Upload(ctx, key, io.TeeReader(r, w.most))
}
