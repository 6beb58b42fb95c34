// Package async runs calls concurrently, and tells whether one has ended.
package async

import "sync"

// Map calls do for all elements at once, and returns the results in their order.
func Map[A, B any](all []A, do func(A) B) []B {
	out := make([]B, len(all))
	var wg sync.WaitGroup
	for i, a := range all {
		wg.Go(func() { out[i] = do(a) })
	}
	wg.Wait()
	return out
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
