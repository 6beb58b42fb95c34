// Package store keeps objects under one prefix of an object store: S3, Google
// Cloud Storage, Azure Blob, or a directory. One bucket holds many clusters:
// every key of a Store lives under <prefix>/<cluster>/.
//
// Absence is a verdict, not a guess: ErrNotFound means that the store answered
// that there is no such object. A missing bucket, a refused permission, a host
// that does not resolve and a directory that is not mounted are other errors,
// although the libraries below call some of them "not found".
//
// No operation blocks for ever. Each is given up on after a time limit, even
// in the middle of a system call on a dead network file system.
package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// ErrExists says that Create found an object at its key. It may be our own,
// after a lost reply or an SDK's own retry: read it back before having lost.
var ErrExists = errors.New("object exists")

// ErrNotFound says that the store proved that there is no such object.
var ErrNotFound = errors.New("object not found")

// maxRead bounds Read, which holds the object in memory; greater objects are
// for NewReader.
const maxRead = 64 << 20

// Object is one entry of a listing.
type Object struct {
	Key     string // relative to <prefix>/<cluster>/
	Size    int64  // bytes
	ModTime time.Time
}

// Store is one cluster's part of an object store. It is safe for concurrent use.
type Store struct {
	at     location
	base   string // "<prefix>/<cluster>/"
	back   Backend
	slots  slots
	bulk   slots // see lane
	tally  *tally
	closed atomic.Bool
	hints  sync.Map
	// noConditions says that the server has rejected a conditional write; see Lenient.
	noConditions atomic.Bool
	silence      silence
	failing      sync.Map // by key, the failedReads since the last answer
	guard        atomic.Pointer[func() error]
}

// Backend is one kind of store, on full keys. Its methods may block: Store
// runs them where it can walk away. Writes and uploads are atomic and durable.
// A backend does not change anything once ctx has ended, as far as it can still
// help it. Absence and presence are ErrNotFound and ErrExists.
type Backend interface {
	Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error
	Open(ctx context.Context, key string) (io.ReadCloser, error)
	Upload(ctx context.Context, key string, r io.Reader) error
	Size(ctx context.Context, key string) (int64, error)
	Delete(ctx context.Context, key string) error
	// List calls page with the wanted objects. An empty page reports progress.
	List(ctx context.Context, want Span, page func([]Object)) error
	// Folders returns the names directly below prefix, which is empty or ends in a slash.
	Folders(ctx context.Context, prefix string) ([]string, error)
	ReadRange(ctx context.Context, key string, offset, length int64) (data []byte, err error)
	Close() error
}

// Open prepares the store that rawURL names for the cluster of that name. It
// makes no request to the store, so that a node can start while it is away;
// only the AWS region may be asked of the machine, where nothing names it.
//
//	file:///dir   s3://bucket   gs://bucket   azblob://container   mem://NAME
//
// or a directory's path, with a prefix (s3://bucket/a/b or ?prefix=a/b) and the parameters of gocloud.dev. A mem store lives in
// this process, shared by name, for tests.
func Open(ctx context.Context, rawURL, cluster string) (*Store, error) {
	return openWith(rawURL, cluster, func(at location, t *tally) (Backend, error) { return at.open(ctx, t) })
}

// OpenOn is Open for a backend of the caller's, which counts its Requests. rawURL gives the store's name and prefix.
func OpenOn(rawURL, cluster string, open func(count func(operation string)) Backend) (*Store, error) {
	return openWith(rawURL, cluster, func(_ location, t *tally) (Backend, error) { return open(t.add), nil })
}

func openWith(rawURL, cluster string, open func(location, *tally) (Backend, error)) (*Store, error) {
	at, err := parse(rawURL)
	if err != nil {
		return nil, fmt.Errorf("opening store: %w", err)
	}
	if err := checkCluster(cluster); err != nil {
		return nil, fmt.Errorf("opening store %s: %w", at, err)
	}
	t := newTally()
	back, err := open(at, t)
	if err != nil {
		return nil, at.withCredentialsAdvice(fmt.Errorf("opening store %s: %w", at, redact(err)))
	}
	base := cluster + "/"
	if at.prefix != "" {
		base = at.prefix + "/" + base
	}
	return &Store{at: at, base: base, back: back, slots: make(slots, maxRunning), bulk: make(slots, maxRunning), tally: t}, nil
}

// String is the store's URL, without secrets.
func (s *Store) String() string { return s.at.String() }

// ShowsPartialWrites reports that readers can see an object before it is complete, as in GCS's zonal buckets.
func (s *Store) ShowsPartialWrites() bool { return s.at.flag("zonal") }

// Requests counts the requests made since Open, by operation: create, put,
// read, upload, size, delete and list. A page of a listing, a retry after a
// conflict and the rest of a stream that broke off count as one each; an SDK's own retries and the parts of an upload
// do not count.
func (s *Store) Requests() map[string]int64 { return s.tally.counts() }

// Close frees what the store holds. Operations after it fail.
func (s *Store) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	if err := s.back.Close(); err != nil {
		return fmt.Errorf("closing store %s: %w", s, redact(err))
	}
	return nil
}

// Create writes the object only if there is none at key; it is durable when
// Create returns nil. ErrExists is a verdict that an object is there, maybe our
// own. Any other error leaves it open whether the object was written, or yet
// will be.
func (s *Store) Create(ctx context.Context, key string, data []byte) error {
	return s.brief(ctx, s.slots, "creating", key, func(ctx context.Context, full string) error {
		return s.guarded().Write(upTo(ctx, len(data)), full, data, true)
	})
}

// Put writes the object, over any that is there. A reader sees the old or the
// new one, never a mixture.
func (s *Store) Put(ctx context.Context, key string, data []byte) error {
	return s.brief(ctx, s.slots, "writing", key, func(ctx context.Context, full string) error {
		return s.guarded().Write(upTo(ctx, len(data)), full, data, false)
	})
}

// Delete removes the object. One that is not there is no error, but gets a delete marker in a versioned S3 bucket.
func (s *Store) Delete(ctx context.Context, key string) error {
	return s.brief(ctx, s.lane(key), "deleting", key, s.guarded().Delete)
}

// Size is the object's size in bytes, or ErrNotFound.
func (s *Store) Size(ctx context.Context, key string) (int64, error) {
	return brief(ctx, s, s.slots, "sizing", key, s.guarded().Size)
}

// Read is the content of an object that fits into memory, or ErrNotFound. Unless the
// caller has set a deadline, it may take as long as it likes while bytes move: on a
// slow line a segment of the log does.
func (s *Store) Read(ctx context.Context, key string) ([]byte, error) {
	return s.read(ctx, key, func(ctx context.Context, full string) ([]byte, error) { return readAll(ctx, s.guarded(), full) })
}

func (s *Store) read(ctx context.Context, key string, get func(ctx context.Context, full string) ([]byte, error)) ([]byte, error) {
	full, err := s.full(key)
	if err != nil {
		return nil, s.wrap("reading", key, err)
	}
	ctx, cancel := limited(ctx)
	defer cancel()
	s.silence.asked()
	b, err := await(ctx, s.lane(key), func() ([]byte, error) { return get(ctx, full) })
	s.silence.ended(err)
	return b, s.wrap("reading", key, s.noteRead(key, err))
}

func readAll(ctx context.Context, back Backend, key string) ([]byte, error) {
	r, err := back.Open(ctx, key)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	moved, _ := progressOf(ctx)
	b, err := io.ReadAll(io.LimitReader(moving{r, moved}, maxRead+1))
	switch {
	case err != nil:
		return nil, err
	case len(b) > maxRead:
		return nil, fmt.Errorf("object is larger than %d bytes", maxRead)
	}
	return b, nil
}

var errClosed = errors.New("the store is closed")

// full is the key in the whole store.
func (s *Store) full(key string) (string, error) {
	if s.closed.Load() {
		return "", errClosed
	}
	if err := checkKey(key); err != nil {
		return "", err
	}
	return s.base + key, nil
}

// brief runs an operation on an object that fits into memory; see limited for its time limit.
func brief[T any](ctx context.Context, s *Store, lane slots, verb, key string, f func(ctx context.Context, full string) (T, error)) (T, error) {
	var none T
	full, err := s.full(key)
	if err != nil {
		return none, s.wrap(verb, key, err)
	}
	ctx, cancel := limited(ctx)
	defer cancel()
	v, err := await(ctx, lane, func() (T, error) { return f(ctx, full) })
	if err != nil {
		return none, s.wrap(verb, key, err)
	}
	return v, nil
}

// brief is brief for an operation without a result.
func (s *Store) brief(ctx context.Context, lane slots, verb, key string, f func(ctx context.Context, full string) error) error {
	_, err := brief(ctx, s, lane, verb, key, func(ctx context.Context, full string) (struct{}, error) {
		return struct{}{}, f(ctx, full)
	})
	return err
}

func (s *Store) wrap(verb, key string, err error) error {
	if err == nil {
		return nil
	}
	answer := redact(cause(err))
	err = s.at.withCredentialsAdvice(fmt.Errorf("%w (%s %s in store %s)", answer, verb, key, s))
	if s.meansFull(answer) {
		return FullError{s.String(), err}
	}
	return err
}
