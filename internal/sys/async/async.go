// Package async runs calls concurrently, and waits for their end.
package async

import (
	"context"
	"sync"
	"time"
)

// Map calls do for all elements at once, and returns the results in their order.
func Map[A, B any](all []A, do func(A) B) []B {
	out, _ := Try(all, func(a A) (B, error) { return do(a), nil })
	return out
}

// Try is Map for calls that may fail. A failure ends no other call.
func Try[A, B any](all []A, do func(A) (B, error)) ([]B, []error) {
	out, errs := make([]B, len(all)), make([]error, len(all))
	var wg sync.WaitGroup
	for i, a := range all {
		wg.Go(func() { out[i], errs[i] = do(a) })
	}
	wg.Wait()
	return out, errs
}

// Closed reports, without waiting, that a channel is closed. Nothing may be sent on it.
func Closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Within waits for a channel to be closed, and reports whether that happens before the limit.
func Within(c <-chan struct{}, limit time.Duration) bool {
	select {
	case <-c:
		return true
	case <-time.After(limit):
		return false
	}
}

// Await returns the result of call, or the cause of ctx's end if that comes first. call then goes on.
func Await[T any](ctx context.Context, call func() (T, error)) (none T, _ error) {
	var value T
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}
