package app

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestStuckChildIsLeftBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for runs, want := range map[time.Duration]error{time.Minute: nil, time.Hour + killWait/2: nil, 2 * time.Hour: errChildStuck} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			if err := awaitChild(ctx, killWait, func() error { time.Sleep(runs); return nil }); !errors.Is(err, want) {
				t.Errorf("a child that runs for %s: got %v, want %v", runs, err, want)
			}
			cancel()
		}
		time.Sleep(time.Hour)
	})
}
