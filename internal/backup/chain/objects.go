package chain

import (
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/store"
)

// Objects is the part of store.Store that reading needs; the whole contract
// stands there. A wrapper with a method Source() Objects has the optional abilities of its source.
type Objects interface {
	// Read says store.ErrNotFound only when it is proven that there is no such
	// object.
	Read(ctx context.Context, key string) ([]byte, error)
	// List holds every object under the prefix, or is an error.
	List(ctx context.Context, prefix string) ([]store.Object, error)
}

// ability returns the outermost of st and its sources that is a T.
func ability[T any](st any) (T, bool) {
	for {
		able, ok := st.(T)
		wrapper, wraps := st.(interface{ Source() Objects })
		if ok || !wraps {
			return able, ok
		}
		st = wrapper.Source()
	}
}

// ListFrom is store.Store's ListFrom, or store.ErrCannotSeek if st has no such method.
func ListFrom(ctx context.Context, st Objects, prefix, after string, limit int) ([]store.Object, error) {
	s, ok := ability[interface {
		ListFrom(ctx context.Context, prefix, after string, limit int) ([]store.Object, error)
	}](st)
	if !ok {
		return nil, store.ErrCannotSeek
	}
	return s.ListFrom(ctx, prefix, after, limit)
}

// listAtLeast is ListFrom, but returns all later keys from a store that cannot seek.
func listAtLeast(ctx context.Context, st Objects, prefix, after string, limit int) ([]store.Object, error) {
	objects, err := ListFrom(ctx, st, prefix, after, limit)
	if errors.Is(err, store.ErrCannotSeek) {
		objects, err = st.List(ctx, prefix)
	}
	return slices.DeleteFunc(objects, func(o store.Object) bool { return o.Key <= after }), err
}
