package store

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestUnopenedStoreIsDown: whatever keeps a store from opening, it is neither empty nor missing.
func TestUnopenedStoreIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cause := fmt.Errorf("no credentials: %w", errors.Join(ErrNotFound, errNoRoot, fs.ErrNotExist))
		s, err := openWith("mem://deferred", "c", func(at location, tally *tally) (Backend, error) {
			return newDeferred(func() (Backend, error) {
				if cause != nil {
					return nil, cause
				}
				return at.open(t.Context(), tally)
			}), nil
		})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		_, read := s.Read(t.Context(), "k")
		_, listed := s.List(t.Context(), "")
		<-time.After(DownAfter)
		for _, err := range []error{read, listed, s.Create(t.Context(), "k", nil), s.Unopened(t.Context()), s.Down()} {
			if err == nil || errors.Is(err, ErrNotFound) || IsMissing(err) || !strings.Contains(err.Error(), "no credentials") {
				t.Errorf("got %v", err)
			}
		}
		cause = nil
		<-time.After(reopenAfter)
		if _, err := s.Read(t.Context(), "k"); !errors.Is(err, ErrNotFound) || s.Down() != nil || s.Unopened(t.Context()) != nil {
			t.Errorf("with credentials: %v, down: %v", err, s.Down())
		}
	})
}
