package clock

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cause, began := errors.New("enough"), time.Now()
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Hour, cause)
		defer cancel()
		if err := Sleep(ctx, time.Minute); err != nil || time.Since(began) != time.Minute {
			t.Errorf("%v after %s", err, time.Since(began))
		}
		if err := Sleep(ctx, 2*time.Hour); err != cause || time.Since(began) != time.Hour {
			t.Errorf("%v after %s", err, time.Since(began))
		}
	})
}

// TestPause: a pause ends on a beat, never later than a Sleep would, and less than a beat earlier.
func TestPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, d := range []time.Duration{beat, 300 * time.Millisecond, time.Second} {
			for _, work := range []time.Duration{0, time.Nanosecond, beat - time.Nanosecond, 3 * beat / 2} {
				time.Sleep(work)
				began := time.Now()
				err := Pause(t.Context(), d)
				if now, took := time.Now(), time.Since(began); err != nil || took > d || took <= d-beat || !now.Truncate(beat).Equal(now) {
					t.Errorf("a pause of %s after %s of work took %s and ended at %s: %v", d, work, took, now, err)
				}
			}
		}
		time.Sleep(time.Millisecond)
		if got := Aligned(beat / 2); got != beat/2 {
			t.Errorf("a short pause became %s", got)
		}
	})
}

func TestOnset(t *testing.T) {
	var since time.Time
	for second, c := range []struct {
		holds bool
		want  time.Time
	}{{false, time.Time{}}, {true, time.Unix(1, 0)}, {true, time.Unix(1, 0)}, {false, time.Time{}}, {true, time.Unix(4, 0)}} {
		if since = Onset(since, c.holds, time.Unix(int64(second), 0)); !since.Equal(c.want) {
			t.Errorf("second %d: got %v, want %v", second, since, c.want)
		}
	}
}
