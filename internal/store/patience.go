package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"
)

const (
	// opLimit is how long an operation may make no progress, if its caller has set no limit.
	opLimit = 10 * time.Second
	// maxRunning bounds the operations under way, those left behind included:
	// on a dead file system each of these holds a thread in the kernel.
	maxRunning = 64
)

// slots has one entry for each operation under way.
type slots chan struct{}

type outcome[T any] struct {
	value T
	err   error
}

// begin runs f in a goroutine, which ends even if nobody takes the outcome.
func begin[T any](f func() (T, error)) <-chan outcome[T] {
	done := make(chan outcome[T], 1)
	go func() {
		v, err := f()
		done <- outcome[T]{v, err}
	}()
	return done
}

// await runs f where it can be left behind: it returns when f does, or when ctx
// ends, whichever comes first. An f that is left behind keeps its slot until it
// returns, and what it says then is lost.
func await[T any](ctx context.Context, s slots, f func() (T, error)) (T, error) {
	var none T
	if ctx.Err() != nil {
		return none, context.Cause(ctx)
	}
	select {
	case s <- struct{}{}:
	case <-ctx.Done():
		return none, fmt.Errorf("waiting for one of %d running store operations to finish: %w", cap(s), context.Cause(ctx))
	}
	done := begin(func() (T, error) {
		defer func() { <-s }()
		return f()
	})
	select {
	case o := <-done:
		return o.value, explained(ctx, o.err)
	case <-ctx.Done():
	}
	select {
	case o := <-done: // both at once: what is known counts
		return o.value, explained(ctx, o.err)
	default:
		return none, context.Cause(ctx)
	}
}

// explained puts the cause of ctx's end in place of an error that tells only that
// it has ended.
func explained(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return context.Cause(ctx)
	}
	return err
}

// limited gives ctx the limit of a small operation, unless it has a deadline or is from WhileMoving.
func limited(ctx context.Context) (context.Context, context.CancelFunc) {
	_, hasDeadline := ctx.Deadline()
	if _, watched := progressOf(ctx); hasDeadline || watched {
		return context.WithCancel(ctx)
	}
	return WhileMoving(ctx, opLimit)
}

// watchdog ends a context when an expected step does not come in time.
type watchdog struct {
	cancel context.CancelCauseFunc
	mu     sync.Mutex
	timer  *time.Timer // nil: nothing is expected
	limit  time.Duration
	ended  bool
}

func watch(ctx context.Context) (context.Context, *watchdog) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, &watchdog{cancel: cancel}
}

// expect ends the context unless expect or rest is called again in time.
func (w *watchdog) expect(limit time.Duration, complaint error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stop()
	if w.ended { // a call from an operation that was left behind
		return
	}
	w.limit = limit
	w.timer = time.AfterFunc(limit, func() {
		w.cancel(fmt.Errorf("%w for %s: %w", complaint, limit, context.DeadlineExceeded))
	})
}

// restart gives the expected step its whole limit again.
func (w *watchdog) restart() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Reset(w.limit)
	}
}

// rest expects nothing until the next expect.
func (w *watchdog) rest() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stop()
}

// end ends the context and the watch.
func (w *watchdog) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stop()
	w.ended = true
	w.cancel(nil)
}

func (w *watchdog) stop() {
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

// tally counts requests by operation.
type tally struct {
	mu sync.Mutex
	n  map[string]int64
}

// writeName is the operation that a write counts as, by whether it is conditional.
var writeName = map[bool]string{true: "create", false: "put"}

func newTally() *tally { return &tally{n: map[string]int64{}} }

func (t *tally) add(operation string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.n[operation]++
}

func (t *tally) counts() map[string]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.n)
}
