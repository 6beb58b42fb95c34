package store

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/sys/clock"
)

// marked is a bucket that answers at once, but scans for a while before it lists.
type marked struct {
	Backend
	scan time.Duration
}

func (marked) Size(context.Context, string) (int64, error) { return 0, ErrNotFound }

func (m marked) List(ctx context.Context, _ Span, page func([]Object)) error {
	err := clock.Sleep(ctx, m.scan)
	if err == nil {
		page([]Object{{Key: "c/log/1"}, {Key: "c/log/2"}})
	}
	return err
}

func TestSlowListingGetsMoreTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{base: "c/", back: marked{scan: 100 * time.Second}, slots: make(slots, 3)}
		for _, want := range []time.Duration{(30 + 60 + 100) * time.Second, 100 * time.Second} { // the limit is remembered
			began := time.Now()
			if all, err := s.ListAfter(t.Context(), "log/", "log/1"); err != nil || len(all) != 1 || all[0].Key != "log/2" || time.Since(began) != want {
				t.Errorf("got %v, %v after %s; want log/2 after %s", all, err, time.Since(began), want)
			}
		}
		s.back = marked{scan: 2 * longestListStall}
		if all, err := s.List(t.Context(), "log/"); !errors.Is(err, errListStalled) || all != nil {
			t.Errorf("got %v, %v; want an error", all, err)
		}
	})
}
