package store

import (
	"context"
	"io"
)

// forwarded is a backend that passes each request to another one, which the function supplies.
type forwarded func(ctx context.Context, request func(backend) error) error

func (f forwarded) create(ctx context.Context, key string, data []byte) error {
	return f(ctx, func(b backend) error { return b.create(ctx, key, data) })
}

func (f forwarded) put(ctx context.Context, key string, data []byte) error {
	return f(ctx, func(b backend) error { return b.put(ctx, key, data) })
}

func (f forwarded) upload(ctx context.Context, key string, r io.Reader) error {
	return f(ctx, func(b backend) error { return b.upload(ctx, key, r) })
}

func (f forwarded) delete(ctx context.Context, key string) error {
	return f(ctx, func(b backend) error { return b.delete(ctx, key) })
}

func (f forwarded) list(ctx context.Context, prefix, after string, page func([]Object)) error {
	return f(ctx, func(b backend) error { return b.list(ctx, prefix, after, page) })
}

func (f forwarded) listFrom(ctx context.Context, want span, page func([]Object)) error {
	return f(ctx, func(b backend) error { return b.listFrom(ctx, want, page) })
}

func (f forwarded) size(ctx context.Context, key string) (n int64, err error) {
	err = f(ctx, func(b backend) (err error) { n, err = b.size(ctx, key); return err })
	return n, err
}

func (f forwarded) readRange(ctx context.Context, key string, offset, length int64) (data []byte, err error) {
	err = f(ctx, func(b backend) (err error) { data, err = b.readRange(ctx, key, offset, length); return err })
	return data, err
}

// open closes the stream if f fails after the request.
func (f forwarded) open(ctx context.Context, key string) (r io.ReadCloser, err error) {
	err = f(ctx, func(b backend) (err error) { r, err = b.open(ctx, key); return err })
	if err != nil && r != nil {
		r.Close()
		return nil, err
	}
	return r, err
}

// close does nothing: the other backend is its owner's.
func (forwarded) close() error { return nil }
