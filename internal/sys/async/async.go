// Package async runs calls concurrently.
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
