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

// span asks for the first limit keys that have the prefix and are greater than after.
type span struct {
	prefix, after string
	limit         int
}

// ListFrom returns the first limit objects whose keys have the prefix and are greater than after,
// in order. It returns fewer only if there are no more. The server skips the earlier keys; if it
// cannot, the error is ErrCannotSeek. Slow pages are treated as in ListAfter.
func (s *Store) ListFrom(ctx context.Context, prefix, after string, limit int) ([]Object, error) {
	// No key with the prefix follows such a start, but SeaweedFS would list other keys.
	if limit <= 0 || after > prefix && !strings.HasPrefix(after, prefix) {
		return nil, nil
	}
	want := span{s.base + prefix, s.base + after, limit}
	if after == "" || after < prefix {
		want.after = ""
	}
	return s.listPatiently(ctx, prefix, func(ctx context.Context, page func([]Object)) error {
		return s.guarded().listFrom(ctx, want, page)
	})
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
		return s.around(func() error { return d.last(ctx, s.base+folder, page) })
	})
	if len(found) == 0 {
		return "", err
	}
	return found[0].Key, nil
}

// take checks a page from a server, returns the objects that w asks for, and moves w past them.
func (w *span) take(page []Object) ([]Object, error) {
	if len(page) > 0 && page[0].Key == w.after { // some servers include the start
		page = page[1:]
	}
	previous := w.after
	for _, o := range page {
		if o.Key <= previous || !strings.HasPrefix(o.Key, w.prefix) {
			return nil, fmt.Errorf("%w: it listed %q after %q", ErrCannotSeek, o.Key, previous)
		}
		previous = o.Key
	}
	page = page[:min(len(page), w.limit)]
	w.after, w.limit = previous, w.limit-len(page)
	return page, nil
}

// filter serves w from the complete, sorted listing of a store in this process.
func (w span) filter(ctx context.Context, b backend, page func([]Object)) error {
	return b.list(ctx, w.prefix, "", func(all []Object) {
		for len(all) > 0 && all[0].Key <= w.after {
			all = all[1:]
		}
		all = all[:min(len(all), w.limit)]
		w.limit -= len(all)
		page(all)
	})
}

// Hints is where callers remember the keys at which listings may begin, for as long as the store is open.
func (s *Store) Hints() *sync.Map { return &s.hints }
