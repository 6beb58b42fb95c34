package reread

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestFailedLookupIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loads := 0
		v := New("test", func() (int, error) {
			if loads++; loads == 1 {
				return 0, errors.New("not yet")
			}
			return loads, nil
		})
		for _, want := range []int{0, 2, 2} {
			if got, _ := v.Get(); got != want {
				t.Errorf("got %d, want %d", got, want)
			}
			time.Sleep(retryAfter)
		}
	})
}
