package node

import (
	"context"
	"sync"
)

// Turn is a lock for work that waits for a store or another node while it holds it. Unlike a
// sync.Mutex, it lets the clock of testing/synctest advance while others wait. The zero value is unlocked.
type Turn struct {
	once sync.Once
	held chan struct{}
}

func (t *Turn) slot() chan struct{} {
	t.once.Do(func() { t.held = make(chan struct{}, 1) })
	return t.held
}

// Lock waits until nobody else holds the lock.
func (t *Turn) Lock() { t.slot() <- struct{}{} }

// LockContext is Lock, unless ctx ends first. It then returns the cause.
func (t *Turn) LockContext(ctx context.Context) error {
	select {
	case t.slot() <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Unlock panics if the lock is not held.
func (t *Turn) Unlock() {
	select {
	case <-t.slot():
	default:
		panic("node: unlock of an unlocked Turn")
	}
}
