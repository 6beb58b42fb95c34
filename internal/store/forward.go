package store

import (
	"context"
	"io"
)

// forwarded is a backend that passes each request to another one, which the function supplies.
type forwarded func(ctx context.Context, request func(Backend) error) error

func (f forwarded) Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error {
	return f(ctx, func(b Backend) error { return b.Write(ctx, key, data, onlyIfAbsent) })
}

func (f forwarded) Upload(ctx context.Context, key string, r io.Reader) error {
	return f(ctx, func(b Backend) error { return b.Upload(ctx, key, r) })
}

func (f forwarded) Delete(ctx context.Context, key string) error {
	return f(ctx, func(b Backend) error { return b.Delete(ctx, key) })
}

func (f forwarded) List(ctx context.Context, want Span, page func([]Object)) error {
	return f(ctx, func(b Backend) error { return b.List(ctx, want, page) })
}

func (f forwarded) Folders(ctx context.Context, prefix string) (names []string, err error) {
	err = f(ctx, func(b Backend) (err error) { names, err = b.Folders(ctx, prefix); return err })
	return names, err
}

func (f forwarded) Size(ctx context.Context, key string) (n int64, err error) {
	err = f(ctx, func(b Backend) (err error) { n, err = b.Size(ctx, key); return err })
	return n, err
}

func (f forwarded) ReadRange(ctx context.Context, key string, offset, length int64) (data []byte, err error) {
	err = f(ctx, func(b Backend) (err error) { data, err = b.ReadRange(ctx, key, offset, length); return err })
	return data, err
}

// Open closes the stream if f fails after the request.
func (f forwarded) Open(ctx context.Context, key string) (r io.ReadCloser, err error) {
	err = f(ctx, func(b Backend) (err error) { r, err = b.Open(ctx, key); return err })
	if err != nil && r != nil {
		r.Close()
		return nil, err
	}
	return r, err
}

// Close does nothing: the other backend is its owner's.
func (forwarded) Close() error { return nil }
