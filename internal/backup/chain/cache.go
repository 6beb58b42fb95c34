package chain

import (
	"context"
	"slices"
	"sync"
)

// cache keeps the most recently used values. Concurrent callers share one fetch, and a failure is not kept.
type cache[K comparable, V any] struct {
	limit int

	mu      sync.Mutex
	entries []*cached[K, V] // the most recently used last
}

type cached[K comparable, V any] struct {
	key  K
	done chan struct{} // closed once what follows is set

	value     V
	err       error
	cancelled bool // the caller that started the fetch gave up
}

// start begins a fetch in the background, unless the key is there. The fetch ends with ctx.
func (c *cache[K, V]) start(ctx context.Context, key K, fetch func(context.Context) (V, error)) *cached[K, V] {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.entries, func(e *cached[K, V]) bool { return e.key == key }); i >= 0 {
		e := c.entries[i]
		c.entries = append(slices.Delete(c.entries, i, i+1), e)
		return e
	}
	e := &cached[K, V]{key: key, done: make(chan struct{})}
	c.entries = append(slices.Delete(c.entries, 0, max(len(c.entries)+1-c.limit, 0)), e)
	go func() {
		defer close(e.done)
		if e.value, e.err = fetch(ctx); e.err != nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			e.cancelled = ctx.Err() != nil
			c.entries = slices.DeleteFunc(c.entries, func(other *cached[K, V]) bool { return other == e })
		}
	}()
	return e
}

// get is start, and waits for the result.
func (c *cache[K, V]) get(ctx context.Context, key K, fetch func(context.Context) (V, error)) (none V, _ error) {
	for ctx.Err() == nil {
		e := c.start(ctx, key, fetch)
		select {
		case <-e.done:
			if !e.cancelled {
				return e.value, e.err
			}
		case <-ctx.Done():
		}
	}
	return none, context.Cause(ctx)
}
