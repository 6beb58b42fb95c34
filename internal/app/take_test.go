package app

import (
	"testing"
	"time"
)

// TestWithin: what is smaller rests for less long, for somebody may wait for it.
func TestWithin(t *testing.T) {
	for size, want := range map[int64]time.Duration{1 << 28: 15 * time.Minute, 1 << 30: time.Hour, 1 << 33: time.Hour} {
		if got := within(size, time.Hour); got != want {
			t.Errorf("%d MiB: %s, want %s", size>>20, got, want)
		}
	}
}
