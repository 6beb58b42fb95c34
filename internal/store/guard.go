package store

import (
	"cmp"
	"context"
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
func (s *Store) guarded() forwarded { return s.around }

// around asks the guard before a request, and afterwards: an answer from the wrong place proves
// neither a write nor an absence.
func (s *Store) around(_ context.Context, request func(Backend) error) error {
	check := s.guard.Load()
	if check == nil {
		return request(s.back)
	}
	if err := (*check)(); err != nil {
		return err
	}
	err := request(s.back)
	return cmp.Or((*check)(), err)
}
