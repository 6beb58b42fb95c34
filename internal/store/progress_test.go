package store

import (
	"bytes"
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// trickle is a backend on a slow link. It sends a step every gap, and hangs after the last.
type trickle struct {
	Backend
	gap     time.Duration
	steps   int
	answers bool
}

func (l trickle) Write(ctx context.Context, _ string, _ []byte, _ bool) error {
	moved, _ := progressOf(ctx)
	for range l.steps {
		select {
		case <-time.After(l.gap):
			moved(step)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if !l.answers {
		<-ctx.Done()
	}
	return ctx.Err()
}

// Upload reads ahead of the link, as the SDKs do.
func (l trickle) Upload(ctx context.Context, key string, r io.Reader) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return l.Write(ctx, key, data, false)
}

// TestWritesLastWhileBytesMove: each limit counts from the last progress, and retries are none.
func TestWritesLastWhileBytesMove(t *testing.T) {
	const gap, steps = 9 * time.Second, 50
	synctest.Test(t, func(t *testing.T) {
		s, data := hanging(nil), make([]byte, steps*step)
		use := func(link trickle) {
			synctest.Wait() // for an operation that was left behind
			s.back = link
		}
		for name, write := range map[string]struct {
			limit time.Duration
			do    func() error
		}{
			"create": {opLimit, func() error { return s.Create(t.Context(), "k", data) }},
			"put":    {opLimit, func() error { return s.Put(t.Context(), "k", data) }},
			"upload": {writeStall, func() error { _, err := s.Upload(t.Context(), "k", bytes.NewReader(data)); return err }},
			"create with the caller's limit": {30 * time.Second, func() error {
				ctx, cancel := WhileMoving(t.Context(), 30*time.Second)
				defer cancel()
				return s.Create(ctx, "k", data)
			}},
		} {
			use(trickle{gap: gap, steps: steps, answers: true})
			if err := write.do(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			use(trickle{})
			gaveUp(t, name+" that hangs at once", write.limit, write.do)
			use(trickle{gap: gap, steps: 5})
			gaveUp(t, name+" that hangs later", 5*gap+write.limit, write.do)
		}
		use(trickle{gap: gap, steps: 100 * steps})
		gaveUp(t, "endless retries", steps*gap+opLimit, func() error { return s.Create(t.Context(), "k", data) })
		gaveUp(t, "a deadline", time.Minute, func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return s.Create(ctx, "k", data)
		})
	})
}

// CountProgress lets the tests of the providers see what their transports report.
func CountProgress(ctx context.Context, moved func(n int)) context.Context {
	return context.WithValue(ctx, progressKey{}, progress(moved))
}
