package store

import (
	"cmp"
	"context"
	"io"
)

// Folder returns the cluster's folder in a directory store, or "" for any other store.
func (s *Store) Folder() string {
	if d, ok := s.back.(*directory); ok {
		return d.place(s.base[:len(s.base)-1])
	}
	return ""
}

// Guard makes every request fail, as in an outage, while check does. check may block, and must be safe for concurrent use.
func (s *Store) Guard(check func() error) { s.guard.Store(&check) }

// CheckGuard returns why the guard refuses requests now, or nil.
func (s *Store) CheckGuard(ctx context.Context) error {
	check := s.guard.Load()
	if check == nil {
		return nil
	}
	ctx, cancel := limited(ctx)
	defer cancel()
	_, err := await(ctx, s.slots, func() (struct{}, error) { return struct{}{}, (*check)() })
	return err
}

// guarded returns the backend for requests.
func (s *Store) guarded() backend {
	if check := s.guard.Load(); check != nil {
		return guard{s.back, *check}
	}
	return s.back
}

type guard struct {
	backend
	check func() error
}

// around also checks afterwards: an answer from the wrong place proves neither a write nor an absence.
func (g guard) around(request func() error) error {
	if err := g.check(); err != nil {
		return err
	}
	err := request()
	return cmp.Or(g.check(), err)
}

func (g guard) create(ctx context.Context, key string, data []byte) error {
	return g.around(func() error { return g.backend.create(ctx, key, data) })
}

func (g guard) put(ctx context.Context, key string, data []byte) error {
	return g.around(func() error { return g.backend.put(ctx, key, data) })
}

func (g guard) upload(ctx context.Context, key string, r io.Reader) error {
	return g.around(func() error { return g.backend.upload(ctx, key, r) })
}

func (g guard) delete(ctx context.Context, key string) error {
	return g.around(func() error { return g.backend.delete(ctx, key) })
}

func (g guard) list(ctx context.Context, prefix, after string, page func([]Object)) error {
	return g.around(func() error { return g.backend.list(ctx, prefix, after, page) })
}

func (g guard) size(ctx context.Context, key string) (n int64, err error) {
	err = g.around(func() (err error) { n, err = g.backend.size(ctx, key); return err })
	return n, err
}

func (g guard) open(ctx context.Context, key string) (r io.ReadCloser, err error) {
	err = g.around(func() (err error) { r, err = g.backend.open(ctx, key); return err })
	if err != nil && r != nil {
		r.Close()
		return nil, err
	}
	return r, err
}

func (g guard) listFrom(ctx context.Context, want span, page func([]Object)) error {
	return g.around(func() error { return g.backend.listFrom(ctx, want, page) })
}

func (g guard) readRange(ctx context.Context, key string, offset, length int64) (data []byte, err error) {
	err = g.around(func() (err error) { data, err = g.backend.readRange(ctx, key, offset, length); return err })
	return data, err
}
