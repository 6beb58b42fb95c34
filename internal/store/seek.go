package store

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
)

// ErrCannotSeek says that the server cannot list in order from a given key. List still works.
var ErrCannotSeek = errors.New("the store cannot list in order from a given key")

// Span asks for the first Limit keys that have the Prefix and are greater than After, in order.
type Span struct {
	Prefix, After string
	Limit         int
	// Unordered accepts any order, and keys up to After too. It has no limit.
	Unordered bool
}

// ListFrom returns the first limit objects whose keys have the prefix and are greater than after,
// in order. It returns fewer only if there are no more. The server skips the earlier keys; if it
// cannot, the error is ErrCannotSeek. Slow pages are treated as in ListAfter.
func (s *Store) ListFrom(ctx context.Context, prefix, after string, limit int) ([]Object, error) {
	// No key with the prefix follows such a start, but SeaweedFS would list other keys.
	if limit <= 0 || after > prefix && !strings.HasPrefix(after, prefix) {
		return nil, nil
	}
	want := Span{Prefix: s.base + prefix, After: s.base + after, Limit: limit}
	if after == "" || after < prefix {
		want.After = ""
	}
	return s.listPatiently(ctx, prefix, s.pagesOf(want))
}

// LastKey returns the greatest key directly in a folder such as "a/b/", or "" if there is none.
// A directory store finds it in one pass. Other stores return errors.ErrUnsupported without a request.
func (s *Store) LastKey(ctx context.Context, folder string) (string, error) {
	d, ok := s.back.(*directory)
	if !ok {
		return "", errors.ErrUnsupported
	}
	if !strings.HasSuffix(s.base+folder, "/") {
		return "", s.wrap("listing", strconv.Quote(folder), errors.New("a folder must end with a slash"))
	}
	found, err := s.listPatiently(ctx, folder, func(ctx context.Context, page func([]Object)) error {
		return s.around(ctx, func(Backend) error { return d.last(ctx, s.base+folder, page) })
	})
	if len(found) == 0 {
		return "", err
	}
	return found[0].Key, nil
}

// Take checks a page from a server, returns the objects that w asks for, and moves w past them.
func (w *Span) Take(page []Object) ([]Object, error) {
	if w.Unordered {
		return page, nil
	}
	if len(page) > 0 && page[0].Key == w.After { // some servers include the start
		page = page[1:]
	}
	previous := w.After
	for _, o := range page {
		if o.Key <= previous || !strings.HasPrefix(o.Key, w.Prefix) {
			return nil, fmt.Errorf("%w: it listed %q after %q", ErrCannotSeek, o.Key, previous)
		}
		previous = o.Key
	}
	page = page[:min(len(page), w.Limit)]
	w.After, w.Limit = previous, w.Limit-len(page)
	return page, nil
}

// Hints is where callers remember the keys at which listings may begin, for as long as the store is open.
func (s *Store) Hints() *sync.Map { return &s.hints }
