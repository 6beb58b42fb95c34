// Package reread keeps credentials current while something else renews their files.
package reread

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/sys/smallfile"
)

// Value is what was last loaded from some files. It is safe for concurrent use.
type Value[T any] struct {
	what    string
	load    func() (T, error)
	current atomic.Pointer[loaded[T]]

	checking sync.Mutex // guards digests
	digests  map[string][sha256.Size]byte
}

type loaded[T any] struct {
	value T
	err   error
	at    time.Time
}

// New calls load, which reads the files at paths. what names the value in the log. Paths that
// are empty or do not exist are allowed.
func New[T any](what string, load func() (T, error), paths ...string) *Value[T] {
	v := &Value[T]{what: what, load: load, digests: map[string][sha256.Size]byte{}}
	for _, path := range paths {
		if path != "" {
			v.digests[path] = [sha256.Size]byte{}
		}
	}
	v.changed()
	value, err := v.loadUnlessHung()
	v.current.Store(&loaded[T]{value, err, time.Now()})
	return v
}

// retryAfter is how long the error of a value that has never loaded stands, even if no file changes.
const retryAfter = 5 * time.Second

// Get returns the value, which it loads again if a file's content has changed. A failed load keeps the
// previous value, so the error is nil once any load has succeeded. Get never waits for another call.
func (v *Value[T]) Get() (T, error) {
	if v.checking.TryLock() {
		defer v.checking.Unlock()
		if last := v.current.Load(); v.changed() || last.err != nil && time.Since(last.at) >= retryAfter {
			v.reload()
		}
	}
	now := v.current.Load()
	return now.value, now.err
}

func (v *Value[T]) reload() {
	value, err := v.loadUnlessHung()
	if errors.Is(err, smallfile.ErrHung) && v.current.Load().err == nil {
		for path := range v.digests { // the change is still to be loaded
			v.digests[path] = [sha256.Size]byte{}
		}
		return
	}
	if err != nil && v.current.Load().err == nil {
		// A parser's error may quote the file.
		slog.Warn("a credentials file has changed and is invalid; using the previous credentials", "credentials", v.what)
		return
	}
	if v.current.Store(&loaded[T]{value, err, time.Now()}); err == nil {
		slog.Info("loaded changed credentials", "credentials", v.what)
	}
}

// loadUnlessHung guards load, which reads the files without a time limit.
func (v *Value[T]) loadUnlessHung() (value T, err error) {
	pipe := ""
	for _, path := range slices.Sorted(maps.Keys(v.digests)) {
		switch _, err := smallfile.ReadSecret(path); {
		case errors.Is(err, smallfile.ErrHung):
			return value, err
		case errors.Is(err, smallfile.ErrNot) && path != os.DevNull:
			pipe = path
		}
	}
	if pipe == "" {
		return v.load()
	}
	if value, err = smallfile.Await("load "+pipe, v.load); errors.Is(err, smallfile.ErrHung) {
		err = fmt.Errorf("%s: %w", pipe, err)
	}
	return value, err
}

// changed compares contents, because a renewal may keep a file's size and time. It ignores a file
// that is empty or unreadable, as one is while it is being replaced.
func (v *Value[T]) changed() (changed bool) {
	for path, was := range v.digests {
		data, err := smallfile.ReadSecret(path)
		if is := sha256.Sum256(data); err == nil && len(data) > 0 && is != was {
			v.digests[path], changed = is, true
		}
	}
	return changed
}
