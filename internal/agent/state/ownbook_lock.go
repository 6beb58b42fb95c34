package state

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// newerLock decides between two locks alike at every node: without a store two
// operators, each at another node, may be given the same number. Then the pause
// counts and not its end, and of two pauses the longer one: what was said to
// either operator holds.
func newerLock(l, than cluster.Lock) bool {
	pauses := func(l cluster.Lock) int {
		if l.Released {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(l.Number, than.Number), cmp.Compare(pauses(l), pauses(than)),
		l.Expires.Compare(than.Expires), cmp.Compare(l.Nonce, than.Nonce)) > 0
}

func (b *Local) Lock(ctx context.Context, holder, reason string, l cluster.Lock) (cluster.Lock, error) {
	taken, err := b.nextLock(func(old cluster.Lock) (cluster.Lock, error) {
		if old.Held(time.Now()) && old.Holder != holder {
			return old, heldBy(old)
		}
		l.Number, l.Holder, l.Reason, l.Nonce = old.Number+1, holder, reason, node.Nonce()
		return l, nil
	})
	if err != nil {
		return taken, err
	}
	return taken, b.settle(ctx, taken)
}

// mayRelease says why the lock is not to be released by who asks for it.
func mayRelease(l cluster.Lock, q control.ResumeRequest) error {
	switch {
	case !l.Held(time.Now()):
		return fmt.Errorf("%w: maintenance is not paused", control.ErrRefused)
	case l.Holder != q.Holder && !q.Force:
		return fmt.Errorf("%w; use --force to resume anyway", heldBy(l))
	}
	return nil
}

func (b *Local) Unlock(ctx context.Context, q control.ResumeRequest) (cluster.Lock, error) {
	released, err := b.nextLock(func(l cluster.Lock) (cluster.Lock, error) {
		if err := mayRelease(l, q); err != nil {
			return l, err
		}
		l.Number, l.Released = l.Number+1, true
		return l, nil
	})
	if err != nil {
		return released, err
	}
	return released, b.settle(ctx, released)
}

// nextLock writes the lock that follows from the newest one that we know.
func (b *Local) nextLock(next func(cluster.Lock) (cluster.Lock, error)) (cluster.Lock, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l, err := next(b.own.Lock.Value())
	if err != nil {
		return l, err
	}
	return l, putLocked(b, lockFile, l, func(l *plan.Ledger) *cluster.Fact[cluster.Lock] { return &l.Lock })
}

func heldBy(l cluster.Lock) error {
	return fmt.Errorf("%w: %s holds the lock until %s: %s", control.ErrRefused, l.Holder, l.Expires.Format(time.RFC3339), l.Reason)
}

// How long an operator waits for the other agents to know a lock, at most, and
// how often we look.
const (
	LockSettles = 600 * time.Millisecond
	lockLook    = 10 * time.Millisecond
)

// settle waits until every agent that answers knows l, or one has told of another
// that counts more: then l is refused, late. A silent agent is not waited for
// long; should it know a better one, all will, and nobody tells the operator.
func (b *Local) settle(ctx context.Context, l cluster.Lock) error {
	b.Spread()
	b.Wake()
	late, cancel := context.WithTimeout(ctx, LockSettles)
	defer cancel()
	for {
		known := b.allKnow(l) // or better: so it is asked first
		has := b.Facts().Lock.Value()
		if newerLock(has, l) {
			return outdone(has, l, time.Now())
		}
		if known || clock.Sleep(late, lockLook) != nil {
			return nil
		}
	}
}

// outdone says what has become of l, which has has outdone.
func outdone(has, l cluster.Lock, now time.Time) error {
	switch {
	case has.Held(now):
		return heldBy(has)
	case !l.Released:
		return fmt.Errorf("%w: another operator ended the pause at the same time", control.ErrRefused)
	}
	return nil
}

// allKnow says that no agent of which we have heard just now knows less than l.
func (b *Local) allKnow(l cluster.Lock) bool {
	return !slices.ContainsFunc(b.reports(), func(r cluster.Report) bool { return r.Lock == nil || newerLock(l, *r.Lock) })
}

// hearLock takes over a lock that counts more, and passes it on at once: an
// operator waits. Called with b.mu held.
func (b *Local) hearLock(l *cluster.Lock) {
	if l == nil || !newerLock(*l, b.own.Lock.Value()) {
		return
	}
	b.keep(lockFile, *l, func() { b.own.Lock = cluster.Known(*l) })
	b.Spread()
}
