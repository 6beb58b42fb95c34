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

// longestListStall is the most that one page of a listing is ever given.
const longestListStall = 16 * time.Minute

var errListStalled = errors.New("the listing made no progress")

// List is every object whose key has the prefix, from all pages, in the order
// of the keys' bytes. The prefix is a string: "a/b" finds a/b, a/bc and a/b/c.
func (s *Store) List(ctx context.Context, prefix string) ([]Object, error) {
	return s.ListAfter(ctx, prefix, "")
}

// ListAfter is List without the keys up to after.
//
// A versioned S3 bucket may scan delete markers for minutes before it answers. So if a page
// does not come while the store answers other requests, the listing is repeated with twice the time.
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
	limit := readStall
	if needed, ok := s.listStalls.Load(prefix); ok {
		limit = needed.(time.Duration)
	}
	all, slowest, err := s.list(ctx, pages, limit)
	for errors.Is(err, errListStalled) && limit < longestListStall && s.answers(ctx) {
		limit = min(2*limit, longestListStall)
		slog.Warn("the store is slow to list; trying again with more time. On a versioned bucket, expire old versions and delete markers",
			"store", s.String(), "prefix", prefix, "limit", limit)
		all, slowest, err = s.list(ctx, pages, limit)
	}
	if err == nil && s.closed.Load() {
		err = errClosed
	}
	if err != nil {
		return nil, s.wrap("listing", strconv.Quote(prefix), err)
	}
	if s.listStalls.Delete(prefix); 2*slowest > readStall {
		s.listStalls.Store(prefix, min(2*slowest, longestListStall))
	}
	for i := range all {
		all[i].Key = strings.TrimPrefix(all[i].Key, s.base)
	}
	return all, nil
}

// StartsAfter reports that ListAfter has the server skip the earlier keys, with their delete markers.
func (s *Store) StartsAfter() bool { return s.at.scheme == "s3" }

// list gives each page the limit, and returns how long the slowest took.
func (s *Store) list(ctx context.Context, pages pager, limit time.Duration) ([]Object, time.Duration, error) {
	type listing struct {
		objects []Object
		slowest time.Duration
	}
	ctx, dog := watch(ctx)
	defer dog.end()
	dog.expect(limit, errListStalled)
	l, err := await(ctx, s.slots, func() (l listing, err error) {
		asked := time.Now()
		err = pages(ctx, func(page []Object) {
			dog.restart()
			l.objects, l.slowest, asked = append(l.objects, page...), max(l.slowest, time.Since(asked)), time.Now()
		})
		return l, err
	})
	return l.objects, l.slowest, err
}

// answers reports whether the store answers a small request.
func (s *Store) answers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, opLimit)
	defer cancel()
	_, err := s.Size(ctx, "ledger/answers") // there is no such object
	return err == nil || errors.Is(err, ErrNotFound)
}
