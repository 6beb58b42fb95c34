package storewatch

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// TestStill: Still is the time for which the log, even an empty one, was watched without growth or a failure.
func TestStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inEpoch(t, 1)
		if err := r.book.WriteCheckpoint(t.Context(), cluster.Checkpoint{Epoch: 1}, cluster.Checkpoint{}); err != nil { // WatchesLog needs it read
			t.Fatal(err)
		}
		watch := func(what string, o plan.Observation, seconds ...time.Duration) {
			t.Helper()
			r.shows(o)
			for _, want := range seconds {
				if err := r.log.check(t.Context(), 1); err != nil || r.seen().Still != want*time.Second {
					t.Errorf("%s: still for %s, want %d s: %v", what, r.seen().Still, want, err)
				}
				time.Sleep(time.Second)
			}
		}
		watch("no log", watching, 0, 1, 2)
		r.add(t, chain.Key(1, 1, 1))
		watch("a first segment", watching, 0, 1, 2)
		watch("no reason to watch", waiting, 0, 0, 0)
		watch("watched again", watching, 0, 1)
		r.add(t, chain.Key(1, 1, 2))
		watch("a new segment", watching, 0, 1, 2)
		r.add(t, chain.Key(1, 2, 1))
		watch("a new chain", watching, 0, 1)
		for n := range uint64(3 * maxFollowed) {
			r.add(t, chain.Key(1, cluster.History(1).FirstChain(), n+1))
		}
		watch("a new history with many segments", watching, 0, 1)
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		if err := r.log.measure(cancelled, 1); err == nil || r.seen().Still != 0 {
			t.Errorf("a failed check: still for %s: %v", r.seen().Still, err)
		}
		watch("after a failed check", watching, 0, 1)
	})
}

// TestGrew: Grew is set only by growth that is seen while the planner watches. It outlasts the
// watch, and ends with a quorum or with the epoch.
func TestGrew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inEpoch(t, 1)
		r.start(t)
		var number uint64
		grow := func(pause time.Duration) {
			number++
			r.add(t, chain.Key(1, 1, number))
			time.Sleep(pause)
			synctest.Wait()
		}
		want := func(what string, grew bool) {
			t.Helper()
			if l := r.seen(); l.Grew.IsZero() == grew {
				t.Errorf("%s: %+v", what, l.Backups)
			}
		}
		r.shows(watching)
		want("no growth", false)
		grow(fastPace)
		want("a first segment", true)
		r.shows(waiting)
		want("after the watch", true)
		r.shows(leading)
		want("with a quorum", false)
		grow(time.Minute)
		r.shows(watching)
		want("growth between two watches", false)
		time.Sleep(10 * time.Minute)
		grow(slowPace)
		want("late in a watch", true)
		if err := r.book.WriteCharter(t.Context(), charter(2)); err != nil {
			t.Fatal(err)
		}
		want("in the next epoch", false)
	})
}
