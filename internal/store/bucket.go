package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"

	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/redial"
)

const (
	pageSize = 1000
	// attempts of a write that conflicts with another under way, or to go on with a
	// stream that broke off, and the first pause between them; the pauses double and
	// sum up to 3 s.
	attempts   = 6
	firstPause = 100 * time.Millisecond
	// partSize and parts bound an upload's memory, and how much is under way
	// on a slow line. S3 takes 10000 parts: 50 GB.
	partSize = 5 << 20
	parts    = 3
)

// bucket is a backend over gocloud.dev/blob.
type bucket struct {
	blob   *blob.Bucket
	tally  *tally
	absent func(error) absence
	shared bool // outlives this store
	// sized says that a write allocates its whole buffer, 16 MiB unless it is told less.
	sized bool
	// transport is closed with the bucket. It is nil unless the store speaks HTTP.
	transport *redial.Transport
	s3        *s3Direct // nil for other providers
}

func (b *bucket) Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error {
	err := repeated(ctx, func() error {
		b.tally.add(writeName[onlyIfAbsent])
		opts := &blob.WriterOptions{ContentType: contentType(key), IfNotExist: onlyIfAbsent}
		if b.sized && len(data) < partSize {
			opts.BufferSize = len(data) + 1 // more than the object, so that it takes one request
		}
		return b.blob.Upload(ctx, key, bytes.NewReader(data), opts)
	})
	switch {
	case onlyIfAbsent && gcerrors.Code(err) == gcerrors.FailedPrecondition && !undecided(err):
		return ErrExists
	case onlyIfAbsent && rejectsConditions(err):
		return fmt.Errorf("%w: %w", ErrNoConditions, err)
	}
	return err
}

// repeated tries a write again while the store leaves it undecided.
func repeated(ctx context.Context, write func() error) error {
	for n := 0; ; n++ {
		if err := write(); !undecided(err) || n == attempts-1 {
			return err
		}
		if err := pause(ctx, firstPause<<n); err != nil {
			return err
		}
	}
}

// pause waits for half of d and a random part of the other half.
func pause(ctx context.Context, d time.Duration) error {
	return clock.Sleep(ctx, d/2+rand.N(d/2))
}

func (b *bucket) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	r, err := b.stream(ctx, key, 0, func(at int64) (*blob.Reader, error) { return b.rangeReader(ctx, key, at, -1) })
	if err != nil {
		return nil, err
	}
	return r, nil
}

// stream reads the object from offset on, and calls from again if the connection breaks.
func (b *bucket) stream(ctx context.Context, key string, offset int64, from func(at int64) (*blob.Reader, error)) (*resumed, error) {
	r, err := from(offset)
	if err == nil {
		return &resumed{ctx: ctx, from: from, src: r, at: offset}, nil
	}
	return nil, b.explain(err, func() error {
		b.tally.add("size")
		_, err := b.blob.Attributes(ctx, key)
		return err
	})
}

// Upload ends the writer's context the moment that the source fails: otherwise
// some writers would make an object of what they have got.
func (b *bucket) Upload(ctx context.Context, key string, r io.Reader) error {
	b.tally.add("upload")
	options := &blob.WriterOptions{ContentType: contentType(key), BufferSize: partSize, MaxConcurrency: parts}
	if body, ok := r.(section); ok && b.s3 != nil {
		err := repeated(ctx, func() error { return b.s3.put(ctx, key, body) })
		if httpStatus(err) != http.StatusRequestEntityTooLarge {
			return err
		}
		options.MaxConcurrency = 1 // a proxy limits the size of requests, so it goes in parts
	} else if ok {
		options.BufferSize, options.MaxConcurrency = sectionBuffer, 1
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	src := &source{r: r, failed: cancel}
	err := b.blob.Upload(ctx, key, src, options)
	return cmp.Or(src.err, err)
}

// source remembers its failure and reports it. It has no other methods, so
// that every byte passes through Read, where it is watched and counted.
type source struct {
	r      io.Reader
	failed func()
	err    error
}

func (s *source) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if err != nil && err != io.EOF {
		s.err = err
		s.failed()
	}
	return n, err
}

func (b *bucket) Size(ctx context.Context, key string) (int64, error) {
	b.tally.add("size")
	a, err := b.blob.Attributes(ctx, key)
	if err != nil {
		return 0, b.explain(err, func() error { return b.tryRead(ctx, key) })
	}
	return a.Size, nil
}

func (b *bucket) Delete(ctx context.Context, key string) error {
	b.tally.add("delete")
	var err error
	if b.s3 != nil {
		err = b.s3.delete(ctx, key)
	} else {
		err = b.blob.Delete(ctx, key)
	}
	if err != nil && b.explain(err, func() error { return b.tryRead(ctx, key) }) == ErrNotFound {
		return nil
	}
	return err
}

func (b *bucket) Close() error {
	if b.shared {
		return nil
	}
	if b.transport != nil {
		defer b.transport.Close()
	}
	return b.blob.Close()
}

// explain returns ErrNotFound for a proven absence, and for nothing else. After a bare 404, it asks
// again with the other kind of request.
func (b *bucket) explain(err error, askAgain func() error) error {
	if b.absent(err) == bare404 {
		if err = askAgain(); err == nil {
			return errors.New("the object was created concurrently")
		}
	}
	switch b.absent(err) {
	case noSuchKey:
		return ErrNotFound
	case bare404:
		return fmt.Errorf("got a 404 without the store's error code; check the endpoint and any proxy in front of it: %w", err)
	}
	return err
}

func (b *bucket) tryRead(ctx context.Context, key string) error {
	b.tally.add("read")
	r, err := b.blob.NewReader(ctx, key, nil)
	if err != nil {
		return err
	}
	return r.Close()
}

func contentType(key string) string {
	if strings.HasSuffix(key, ".json") {
		return "application/json"
	}
	return "application/octet-stream"
}
