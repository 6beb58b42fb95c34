package chain

import (
	"context"
	"errors"
	"slices"
	"strings"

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
	objects, err := s.ListFrom(ctx, prefix, after, limit)
	if err == nil {
		objects, err = withUnlisted(ctx, st, prefix, after, objects)
	}
	return objects[:min(len(objects), limit)], err
}

// listAll is st.List with the segments that it misses.
func listAll(ctx context.Context, st Objects, prefix string) ([]store.Object, error) {
	objects, err := st.List(ctx, prefix)
	if err != nil {
		return nil, err
	}
	return withUnlisted(ctx, st, prefix, "", objects)
}

// withUnlisted adds the segments that a sorted listing after a key has missed. A directory is not
// listed at one moment, so a new segment may be absent although a later one is there. Only a read proves a hole.
func withUnlisted(ctx context.Context, st Objects, prefix, after string, listed []store.Object) (all []store.Object, _ error) {
	previous, known, _ := locate(after)
	for _, o := range listed {
		if in, number, ok := locate(o.Key); ok {
			if in != previous {
				known = 0
			}
			isPruned := known == 0 && number > page // no chain grows so much during one listing
			for n, at := number-1, len(all); n > known && !isPruned && strings.HasPrefix(in.key(n), prefix); n-- {
				object, err := unpacked(st).Read(ctx, in.key(n))
				if errors.Is(err, store.ErrNotFound) {
					break
				} else if err != nil {
					return nil, err
				}
				all = slices.Insert(all, at, store.Object{Key: in.key(n), Size: int64(len(object)), ModTime: o.ModTime})
			}
			previous, known = in, number
		}
		all = append(all, o)
	}
	return all, nil
}

// unpacked returns st without its packs.
func unpacked(st Objects) Objects {
	if u, ok := ability[*unpacker](st); ok {
		return u.Objects
	}
	return st
}

// listAtLeast is ListFrom, but returns all later keys from a store that cannot seek.
func listAtLeast(ctx context.Context, st Objects, prefix, after string, limit int) ([]store.Object, error) {
	objects, err := ListFrom(ctx, st, prefix, after, limit)
	if errors.Is(err, store.ErrCannotSeek) {
		objects, err = listAll(ctx, st, prefix)
	}
	return slices.DeleteFunc(objects, func(o store.Object) bool { return o.Key <= after }), err
}
