// Package clock waits in a way that a context can end.
package clock

import (
	"cmp"
	"context"
	"time"
)

// Sleep waits for d. If ctx ends first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// beat is the interval at which periodic work shares a wake-up. Waking an idle process costs
// more than most of that work does.
const beat = 250 * time.Millisecond

// Aligned shortens d by less than 250 ms, so that it ends together with other aligned pauses.
// A d below 250 ms is unchanged.
func Aligned(d time.Duration) time.Duration {
	if d < beat {
		return d
	}
	end := time.Now().Add(d)
	return d - end.Sub(end.Truncate(beat))
}

// Pause is Sleep for Aligned(d). Use it in a loop that runs while the agent is idle, and that
// may come round early.
func Pause(ctx context.Context, d time.Duration) error { return Sleep(ctx, Aligned(d)) }

// Onset returns since when a condition has held without a break, or zero. earlier is the last result.
func Onset(earlier time.Time, holds bool, now time.Time) time.Time {
	if !holds {
		return time.Time{}
	}
	return cmp.Or(earlier, now)
}

// Later returns the later of two times, in UTC.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b.UTC()
	}
	return a.UTC()
}
