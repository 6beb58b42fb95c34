package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/sys/clock"
)

// DownAfter is how long reads must fail or hang before a store counts as down. Agents read every
// 2 s, so one failed read is not enough.
const DownAfter = 3 * time.Second

// silence is the time since the first read that no answer has followed.
type silence struct {
	mu    sync.Mutex
	since time.Time // zero: the last read that ended was answered
	err   error
}

var errNoAnswer = errors.New("no answer")

func (s *silence) asked() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since.IsZero() {
		s.since, s.err = time.Now(), errNoAnswer
	}
}

func (s *silence) ended(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil, errors.Is(err, ErrNotFound):
		s.since = time.Time{}
	case !errors.Is(err, context.Canceled):
		s.err = err
	}
}

// Down returns why no read has been answered for some seconds, or nil. It makes no request, so it
// is only meaningful while somebody polls the store.
func (s *Store) Down() error {
	s.silence.mu.Lock()
	defer s.silence.mu.Unlock()
	if s.silence.since.IsZero() || time.Since(s.silence.since) < DownAfter {
		return nil
	}
	return s.wrap("reading", "objects", s.silence.err)
}

// Continue takes over how long an earlier handle of the same store has had no answer.
func (s *Store) Continue(before *Store) {
	before.silence.mu.Lock()
	defer before.silence.mu.Unlock()
	s.silence.since, s.silence.err = before.silence.since, before.silence.err
}

// UntilDown returns a context that ends once down returns true, so that a request does not wait
// for its time limit when the store is known to hang.
func UntilDown(ctx context.Context, down func() bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for clock.Sleep(ctx, 200*time.Millisecond) == nil {
			if down() {
				cancel(errors.New("the store does not answer"))
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// ErrUnreadable marks the failure to read one object, once that has lasted while the store answers other reads.
var ErrUnreadable = errors.New("this object keeps failing")

// An object is unreadable after so many failed reads in a row, over so much time.
const (
	unreadableReads = 5
	unreadableAfter = 10 * time.Second
)

type failedReads struct {
	count int
	since time.Time
}

// noteRead returns the result of a read, with ErrUnreadable if that applies.
func (s *Store) noteRead(key string, err error) error {
	failed := err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, context.Canceled) && s.Down() == nil
	if !failed {
		s.failing.Delete(key)
		return err
	}
	known, _ := s.failing.LoadOrStore(key, failedReads{since: time.Now()})
	f := known.(failedReads)
	f.count++
	s.failing.Store(key, f)
	if f.count >= unreadableReads && time.Since(f.since) >= unreadableAfter {
		return fmt.Errorf("%w; %w", err, ErrUnreadable)
	}
	return err
}
