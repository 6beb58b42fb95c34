package store

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// WhileMoving returns a context for store operations that ends once limit has passed without
// a transfer's progress. It takes the place of a deadline: each operation's own limit is off.
func WhileMoving(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, dog := watch(ctx)
	dog.expect(limit, errNoAnswer)
	return reporting(ctx, dog), dog.end
}

// progress is told how many more bytes of an object have been transferred.
type progress func(n int)

type progressKey struct{}

// progressOf returns the context's progress. If there is none, watched is false and it does nothing.
func progressOf(ctx context.Context) (_ progress, watched bool) {
	if p, ok := ctx.Value(progressKey{}).(progress); ok {
		return p, true
	}
	return func(int) {}, false
}

// reporting makes progress restart the watchdog's limit, and the limits around it.
func reporting(ctx context.Context, dog *watchdog) context.Context {
	outer, _ := progressOf(ctx)
	return context.WithValue(ctx, progressKey{}, progress(func(n int) { dog.restart(); outer(n) }))
}

// upTo ignores progress beyond size bytes, so that an SDK's endless retries do not count.
func upTo(ctx context.Context, size int) context.Context {
	outer, _ := progressOf(ctx)
	var sent atomic.Int64
	return context.WithValue(ctx, progressKey{}, progress(func(n int) {
		if sent.Add(int64(n)) <= int64(size) {
			outer(n)
		}
	}))
}

// moving reports each read that yields something.
type moving struct {
	io.Reader
	moved progress
}

func (m moving) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	if n > 0 {
		m.moved(n)
	}
	return n, err
}

// step is the most that a connection gets of a request's body at once.
const step = 32 << 10

// metered reports the progress of request bodies to their contexts. A connection asks for more of
// a body when it has room, so this follows the network as closely as its queue is short; see shortQueue.
type metered struct{ next http.RoundTripper }

func (m metered) RoundTrip(req *http.Request) (*http.Response, error) {
	if moved, watched := progressOf(req.Context()); watched && req.Body != nil && req.Body != http.NoBody {
		req = req.WithContext(req.Context()) // a RoundTripper must not change its argument
		req.Body = &meteredBody{ReadCloser: req.Body, moved: moved}
	}
	return m.next.RoundTrip(req)
}

type meteredBody struct {
	io.ReadCloser
	moved progress
	read  int64
}

// Read does not report the first step, which even a dead connection takes. A small write
// therefore has a fixed time limit.
func (b *meteredBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p[:min(len(p), step)])
	if b.read += int64(n); n > 0 && b.read > step {
		b.moved(n)
	}
	return n, err
}
