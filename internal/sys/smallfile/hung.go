package smallfile

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/sys/async"
)

// Secrets often lie on a network or FUSE mount. A system call on a hung mount cannot be cancelled,
// so it runs on a goroutine of its own, which the caller abandons.

// ErrHung means that a read has not returned in time.
var ErrHung = errors.New("the read does not return; check the file's mount")

const (
	defaultPatience = 30 * time.Second
	// retryAfter doubles with each call that is still stuck, because each holds a thread.
	retryAfter = 5 * time.Second
	// contentStands is how long a secret's content answers for later reads that are overdue.
	// A mount that is only slow therefore works for a process that reads it regularly.
	contentStands = 15 * time.Second
)

var patience atomic.Int64

// SetPatience sets how long this process waits in Await. Zero is the default of 30 s.
func SetPatience(d time.Duration) { patience.Store(int64(d)) }

// overdue counts the abandoned calls of one key, until any call of it returns.
type overdue struct {
	calls int
	last  time.Time
}

type content struct {
	data []byte
	at   time.Time
}

var (
	mu       sync.Mutex // guards both maps
	stuck    = map[string]overdue{}
	contents = map[string]content{}
)

// Await returns the result of call, or ErrHung while call goes on. While an earlier call with the
// same key is stuck, it mostly fails at once. The exceptions find a mount that has been replaced.
func Await[T any](key string, call func() (T, error)) (T, error) {
	return AwaitFor(cmp.Or(time.Duration(patience.Load()), defaultPatience), key, call)
}

// AwaitFor is Await with a limit of its own.
func AwaitFor[T any](limit time.Duration, key string, call func() (T, error)) (none T, _ error) {
	if !mayTry(key) {
		return none, ErrHung
	}
	var value T
	var err error
	done := make(chan struct{})
	go func() {
		value, err = call()
		mu.Lock()
		defer mu.Unlock()
		delete(stuck, key)
		close(done)
	}()
	async.Within(done, limit)
	mu.Lock()
	defer mu.Unlock()
	if async.Closed(done) {
		return value, err
	}
	if _, known := stuck[key]; !known {
		stuck[key] = overdue{1, time.Now()}
	}
	return none, ErrHung
}

func mayTry(key string) bool {
	mu.Lock()
	defer mu.Unlock()
	was, known := stuck[key]
	if !known {
		return true
	}
	if time.Since(was.last) < retryAfter<<(was.calls-1) {
		return false
	}
	stuck[key] = overdue{was.calls + 1, time.Now()}
	return true
}

// ReadSecret is Read within Await, for a key, a password or credentials that etcd runs without.
func ReadSecret(path string) ([]byte, error) { return readSecret(path, Read) }

// ReadAnySecret is the same for ReadAny.
func ReadAnySecret(path string) ([]byte, error) { return readSecret(path, ReadAny) }

func readSecret(path string, read func(string) ([]byte, error)) ([]byte, error) {
	data, err := Await(path, func() ([]byte, error) {
		data, err := read(path)
		mu.Lock()
		defer mu.Unlock()
		if delete(contents, path); err == nil {
			contents[path] = content{bytes.Clone(data), time.Now()}
		}
		return data, err
	})
	if !errors.Is(err, ErrHung) {
		return data, err
	}
	mu.Lock()
	defer mu.Unlock()
	if last, known := contents[path]; known && time.Since(last.at) < contentStands {
		return bytes.Clone(last.data), nil
	}
	return nil, &fs.PathError{Op: "read", Path: path, Err: err}
}
