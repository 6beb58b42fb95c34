// Package pace keeps a peers source from asking the world in every round of the
// agent's loop: an answer is held for a while.
package pace

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Source asks look at most every so often. Safe for concurrent use.
//
// An error, and a view with fewer peers than its size, is held for less at first: a
// second, then two, four, until it is every. So a group that gathers is seen soon,
// and one that stays small costs no more than a whole one.
type Source struct {
	every   time.Duration
	look    func(context.Context) (cluster.View, error)
	fixed   bool          // every answer is held for every
	expired atomic.Bool   // the held answer is old
	mine    chan struct{} // of one: whoever holds it may look, and use what follows
	view    cluster.View  // the last one without an error
	err     error
	until   time.Time
	short   time.Duration // that the last answer is held for because it is not whole; 0: it is
}

// New holds what look says for the time every; 0 holds nothing.
func New(every time.Duration, look func(context.Context) (cluster.View, error)) *Source {
	return &Source{every: every, look: look, mine: make(chan struct{}, 1)}
}

// Fixed is New for a service that throttles its callers: it never asks sooner by itself.
func Fixed(every time.Duration, look func(context.Context) (cluster.View, error)) *Source {
	return &Source{every: every, look: look, fixed: true, mine: make(chan struct{}, 1)}
}

// Expire makes the next View look.
func (s *Source) Expire() { s.expired.Store(true) }

// View is the view that is held, or a new one; the caller's own. Callers at
// once wait for one look.
func (s *Source) View(ctx context.Context) (cluster.View, error) {
	select {
	case <-ctx.Done():
		return cluster.View{}, context.Cause(ctx)
	case s.mine <- struct{}{}:
		defer func() { <-s.mine }()
	}
	if ctx.Err() != nil { // both were ready
		return cluster.View{}, context.Cause(ctx)
	}
	if s.expired.Swap(false) || !time.Now().Before(s.until) {
		asked := time.Now()
		view, err := s.look(ctx)
		s.until = time.Time{}
		if err != nil && ctx.Err() != nil {
			return cluster.View{}, err // the caller's hurry says nothing of the source
		}
		s.until = asked.Add(s.hold(view, err))
	}
	if s.err != nil {
		return cluster.View{}, s.err
	}
	view := s.view
	view.Peers, view.Left = slices.Clone(view.Peers), slices.Clone(view.Left)
	return view, nil
}

// hold keeps an answer, and says for how long. Where a machine has come or gone, the
// next one may follow soon.
func (s *Source) hold(view cluster.View, err error) time.Duration {
	if s.err = err; err == nil {
		if !slices.EqualFunc(view.Peers, s.view.Peers, func(a, b cluster.Peer) bool { return a.Name == b.Name }) {
			s.short = 0
		}
		s.view = view
		if len(view.Peers) >= view.Size {
			s.short = 0
			return s.every
		}
	}
	if s.fixed {
		return s.every
	}
	s.short = min(max(time.Second, 2*s.short), s.every)
	return s.short
}
