package store

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// openPatience is how long OpenEventually waits for the first attempt.
	openPatience = 3 * time.Second
	// reopenAfter is how long a failed attempt stands.
	reopenAfter = time.Second
)

// OpenEventually is Open for a caller that must start without the store. It fails only for a
// malformed URL or cluster name. While the store's credentials, profile or region cannot be loaded,
// requests fail as if it were down, and try to load them again.
func OpenEventually(ctx context.Context, rawURL, cluster string) (*Store, error) {
	lasting := context.WithoutCancel(ctx)
	s, err := openWith(rawURL, cluster, func(at location, t *tally) (Backend, error) {
		if at.scheme == "file" || at.scheme == "mem" { // these load nothing
			return at.open(ctx, t)
		}
		return newDeferred(func() (Backend, error) { return at.open(lasting, t) }), nil
	})
	if err == nil {
		_ = s.Unopened(ctx) // each request reports it
	}
	return s, err
}

// Unopened tries to open a store from OpenEventually, and returns why it is not open yet, or nil.
func (s *Store) Unopened(ctx context.Context) error {
	d, ok := s.back.(*deferred)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, openPatience, errors.New("its credentials or region are still being loaded"))
	defer cancel()
	_, err := d.get(ctx)
	return s.at.withCredentialsAdvice(err)
}

// deferred is a backend that is opened on demand, by one attempt at a time.
type deferred struct {
	forwarded
	load func() (Backend, error)

	mu     sync.Mutex
	last   *opening
	closed bool
}

func newDeferred(load func() (Backend, error)) *deferred {
	d := &deferred{load: load}
	d.forwarded = d.with
	return d
}

// opening is one attempt. Its other fields are set, with the lock held, before done is closed.
type opening struct {
	done  chan struct{}
	back  Backend
	err   error
	ended time.Time
}

func (d *deferred) get(ctx context.Context) (Backend, error) {
	d.mu.Lock()
	if o := d.last; o == nil || o.err != nil && time.Since(o.ended) >= reopenAfter {
		d.last = &opening{done: make(chan struct{})}
		go d.attempt(d.last)
	}
	o := d.last
	d.mu.Unlock()
	select {
	case <-o.done:
		return o.back, o.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (d *deferred) attempt(o *opening) {
	defer close(o.done)
	back, err := d.load()
	d.mu.Lock()
	defer d.mu.Unlock()
	switch o.ended = time.Now(); {
	case err != nil: // only its text, so that it cannot pass for a missing object or bucket
		o.err = errors.New("opening the store: " + redact(err).Error())
	case d.closed:
		o.err = errors.Join(errClosed, back.Close())
	default:
		o.back = back
	}
}

func (d *deferred) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed = true; d.last == nil || d.last.back == nil {
		return nil
	}
	return d.last.back.Close()
}

func (d *deferred) with(ctx context.Context, do func(Backend) error) error {
	back, err := d.get(ctx)
	if err != nil {
		return err
	}
	return do(back)
}
