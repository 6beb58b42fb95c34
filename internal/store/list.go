package store

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// longestListStall is the limit of the last attempt at a listing.
const longestListStall = 16 * time.Minute

var errListStalled = errors.New("the listing made no progress")

// List is every object whose key has the prefix, from all pages, in the order
// of the keys' bytes. The prefix is a string: "a/b" finds a/b, a/bc and a/b/c.
func (s *Store) List(ctx context.Context, prefix string) ([]Object, error) {
	return s.ListAfter(ctx, prefix, "")
}

// ListAfter is List without the keys up to after.
//
// A versioned S3 bucket may scan delete markers for minutes before it answers. So a listing
// may take that long while the store answers other requests.
func (s *Store) ListAfter(ctx context.Context, prefix, after string) ([]Object, error) {
	want := Span{Prefix: s.base + prefix, Limit: math.MaxInt, Unordered: true}
	if after > prefix && s.StartsAfter() {
		want.After = s.base + after
	}
	all, err := s.listPatiently(ctx, prefix, s.pagesOf(want))
	all = slices.DeleteFunc(all, func(o Object) bool { return o.Key <= after })
	slices.SortFunc(all, func(a, b Object) int { return cmp.Compare(a.Key, b.Key) })
	return all, err
}

// pager runs one listing from its start.
type pager func(ctx context.Context, page func([]Object)) error

func (s *Store) pagesOf(want Span) pager {
	return func(ctx context.Context, page func([]Object)) error { return s.guarded().List(ctx, want, page) }
}

// listPatiently collects the pages, with more time if they are slow, and makes their keys relative.
func (s *Store) listPatiently(ctx context.Context, prefix string, pages pager) ([]Object, error) {
	all, err := s.list(ctx, prefix, pages, readStall)
	if err == nil && s.closed.Load() {
		err = errClosed
	}
	if err != nil {
		return nil, s.wrap("listing", strconv.Quote(prefix), err)
	}
	for i := range all {
		all[i].Key = strings.TrimPrefix(all[i].Key, s.base)
	}
	return all, nil
}

// StartsAfter reports that ListAfter has the server skip the earlier keys, with their delete markers.
func (s *Store) StartsAfter() bool { return s.at.scheme == "s3" }

// list gives each page the limit. If one is late while the store answers other requests, the server may
// be scanning, or the connection may be dead. So the listing goes on, and a second one with twice the limit joins it.
func (s *Store) list(ctx context.Context, prefix string, pages pager, limit time.Duration) ([]Object, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	late, dog := watch(context.Background())
	defer dog.end()
	dog.expect(limit, errListStalled)
	first := begin(func() ([]Object, error) {
		return await(ctx, s.slots, func() (all []Object, _ error) {
			err := pages(ctx, func(page []Object) {
				dog.restart()
				all = append(all, page...)
			})
			return all, err
		})
	})
	select {
	case o := <-first:
		return o.value, o.err
	case <-late.Done():
	}
	second := begin(func() ([]Object, error) {
		if limit >= longestListStall || !s.answers(ctx) {
			return nil, context.Cause(late)
		}
		slog.Warn("the store is slow to list. On a versioned bucket, expire old versions and delete markers", "store", s.String(), "prefix", prefix, "waited", limit)
		return s.list(ctx, prefix, pages, min(2*limit, longestListStall))
	})
	for {
		select {
		case o := <-first:
			if o.err == nil {
				return o.value, nil
			}
		case o := <-second:
			return o.value, o.err
		}
	}
}

// answers reports whether the store answers a small request.
func (s *Store) answers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, opLimit)
	defer cancel()
	_, err := s.Size(ctx, "ledger/answers") // there is no such object
	return err == nil || errors.Is(err, ErrNotFound)
}
