package async

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTryKeepsTheOrderAndEveryResult(t *testing.T) {
	odd := errors.New("odd")
	got, errs := Try([]int{1, 2, 3}, func(n int) (int, error) {
		if n%2 == 1 {
			return 0, odd
		}
		return 10 * n, nil
	})
	if !slices.Equal(got, []int{0, 20, 0}) || !slices.Equal(errs, []error{odd, nil, odd}) {
		t.Errorf("got %v, %v", got, errs)
	}
}

func TestWithinEndsAtTheCloseOrTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := make(chan struct{})
		time.AfterFunc(3*time.Second, func() { close(c) })
		if Within(c, 2*time.Second) {
			t.Error("true before the channel was closed")
		}
		if !Within(c, 2*time.Second) {
			t.Error("false although the channel was closed in time")
		}
	})
}

func TestAwaitReturnsTheResultOrTheCause(t *testing.T) {
	if got, err := Await(t.Context(), func() (int, error) { return 7, nil }); got != 7 || err != nil {
		t.Errorf("got %d, %v", got, err)
	}
	cause := errors.New("given up")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(cause)
	hangs := func() (int, error) {
		<-t.Context().Done()
		return 7, nil
	}
	if got, err := Await(ctx, hangs); got != 0 || !errors.Is(err, cause) {
		t.Errorf("got %d, %v", got, err)
	}
}
