package reserve

import (
	"context"
	"errors"
	"io"
	"time"
)

const (
	// checkEvery is how many bytes a Writer passes on one check.
	checkEvery = 1 << 20
	// watchEvery is the pause between the checks of During. At 1 GB/s it takes half of Least.
	watchEvery = 50 * time.Millisecond
)

type recoveryKey struct{}

// ForRecovery marks writes that a cluster without quorum waits for. They may use all of the
// reserve but Least.
func ForRecovery(ctx context.Context) context.Context {
	return context.WithValue(ctx, recoveryKey{}, true)
}

// RuleOf returns Check, unless ctx is from ForRecovery.
func RuleOf(ctx context.Context) Rule {
	if ctx.Value(recoveryKey{}) != nil {
		return checkRecovery
	}
	return Check
}

// Writer applies the rule to w, which is a file in dir. A refused write writes nothing.
func (r Rule) Writer(w io.Writer, dir string) io.Writer { return &writer{w: w, dir: dir, rule: r} }

type writer struct {
	w       io.Writer
	dir     string
	rule    Rule
	granted int
}

func (w *writer) Write(p []byte) (int, error) {
	if len(p) > w.granted {
		need := max(len(p), checkEvery)
		if err := w.rule(w.dir, int64(need)); err != nil {
			return 0, err
		}
		w.granted = need
	}
	w.granted -= len(p)
	return w.w.Write(p)
}

// During applies the rule to work whose writes in dir cannot be wrapped, such as bbolt's or a child
// process's. It cancels the work with the refusal, and blames any failure on so full a disk.
func (r Rule) During(ctx context.Context, dir string, work func(context.Context) error) error {
	if err := r(dir, 0); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	check := func() {
		if err := r(dir, 0); err != nil {
			cancel(err)
		}
	}
	go func() { // not awaited: a disk may hang
		for ticks := time.Tick(watchEvery); ; check() {
			select {
			case <-ticks:
			case <-ctx.Done():
				return
			}
		}
	}()
	err := work(ctx)
	if err == nil {
		return nil
	}
	if check(); errors.Is(context.Cause(ctx), ErrNoRoom) {
		return context.Cause(ctx)
	}
	return err
}
