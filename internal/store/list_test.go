package store

import (
	"context"
	"errors"
	"sync/atomic"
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
		s := &Store{base: "c/", back: marked{scan: 100 * time.Second}, slots: make(slots, maxRunning)}
		began := time.Now() // no scan is given up, so the first one answers
		if all, err := s.ListAfter(t.Context(), "log/", "log/1"); err != nil || len(all) != 1 || all[0].Key != "log/2" || time.Since(began) != 100*time.Second {
			t.Errorf("got %v, %v after %s; want log/2 after 100 s", all, err, time.Since(began))
		}
		s = &Store{base: "c/", back: marked{scan: 2 * longestListStall}, slots: make(slots, maxRunning)}
		if all, err := s.List(t.Context(), "log/"); !errors.Is(err, errListStalled) || all != nil {
			t.Errorf("got %v, %v; want an error", all, err)
		}
	})
}

// lossy is a bucket whose first listing is on a dead connection, which fails after a while.
type lossy struct {
	marked
	failsAfter time.Duration
	listings   *atomic.Int32
}

func (l lossy) List(ctx context.Context, want Span, page func([]Object)) error {
	if l.listings.Add(1) > 1 {
		return l.marked.List(ctx, want, page)
	}
	return errors.Join(clock.Sleep(ctx, l.failsAfter), errors.New("connection reset"))
}

func TestLostListingIsRepeated(t *testing.T) {
	for _, failsAfter := range []time.Duration{readStall + time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			l := lossy{marked{scan: 5 * time.Second}, failsAfter, new(atomic.Int32)}
			s, began := &Store{base: "c/", back: l, slots: make(slots, 3)}, time.Now()
			all, err := s.List(t.Context(), "log/")
			if took := time.Since(began); err != nil || len(all) != 2 || took != readStall+l.scan || l.listings.Load() != 2 {
				t.Errorf("got %v, %v after %s and %d listings", all, err, took, l.listings.Load())
			}
			if synctest.Wait(); len(s.slots) > 0 {
				t.Error("a listing is still running")
			}
		})
	}
}
