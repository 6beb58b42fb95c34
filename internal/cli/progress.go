package cli

import (
	"fmt"
	"io"
	"time"

	"github.com/quorate/quorate/internal/sys/async"
)

// progressEvery is how often long work says that it goes on.
const progressEvery = 5 * time.Second

// withProgress says what it is doing, and again until the work has ended.
func withProgress[A any](out io.Writer, doing string, work func() (A, error)) (A, error) {
	fmt.Fprintln(out, doing)
	return whileLong(out, func() string { return doing }, work)
}

// whileLong says nothing of short work. Of longer work it prints what doing returns, with the time so far.
func whileLong[A any](out io.Writer, doing func() string, work func() (A, error)) (a A, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		a, err = work()
	}()
	for began := time.Now(); !async.Within(done, progressEvery); {
		fmt.Fprintf(out, "%s (%s)\n", doing(), time.Since(began).Round(time.Second))
	}
	return a, err
}
