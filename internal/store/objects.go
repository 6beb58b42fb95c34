package store

import (
	"bytes"
	"context"
	"fmt"
	"io"
)

// Objects is an object store that the caller provides, for objects that fit into memory. Its keys
// include the prefix and the cluster's name. Each method is one request, atomic, and safe for
// concurrent use. A write that returns an error may still take effect.
type Objects interface {
	// Write returns ErrExists if onlyIfAbsent is set and the key is taken.
	Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error
	// Read returns ErrNotFound if there is no such object.
	Read(ctx context.Context, key string) ([]byte, error)
	// Delete succeeds if there is no such object.
	Delete(ctx context.Context, key string) error
	// List returns the objects whose keys have the prefix, sorted by key.
	List(ctx context.Context, prefix string) ([]Object, error)
}

// Seeker is an optional part of Objects. Without it, Store.ListFrom filters List.
type Seeker interface {
	// ListFrom returns the first limit objects of List whose keys are greater than after. limit is at most 1,000.
	ListFrom(ctx context.Context, prefix, after string, limit int) ([]Object, error)
}

// RangeReader is an optional part of Objects. Without it, Store.ReadRange reads the whole object.
type RangeReader interface {
	ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error)
}

// OpenOn is Open for a store whose requests go to objects. rawURL gives its name and prefix.
func OpenOn(objects Objects, rawURL, cluster string) (*Store, error) {
	return openWith(rawURL, cluster, func(_ location, t *tally) (backend, error) { return provided{objects, t}, nil })
}

// provided is the backend over Objects.
type provided struct {
	Objects
	tally *tally
}

func (p provided) create(ctx context.Context, key string, data []byte) error {
	p.tally.add("create")
	return p.Write(ctx, key, data, true)
}

func (p provided) put(ctx context.Context, key string, data []byte) error {
	p.tally.add("put")
	return p.Write(ctx, key, data, false)
}

func (p provided) open(ctx context.Context, key string) (io.ReadCloser, error) {
	p.tally.add("read")
	data, err := p.Read(ctx, key)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

func (p provided) upload(ctx context.Context, key string, r io.Reader) error {
	p.tally.add("upload")
	data, err := io.ReadAll(r)
	if err != nil {
		return fmt.Errorf("reading the source: %w", err)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return p.Write(ctx, key, data, false)
}

func (p provided) size(ctx context.Context, key string) (int64, error) {
	p.tally.add("size")
	data, err := p.Read(ctx, key)
	return int64(len(data)), err
}

func (p provided) delete(ctx context.Context, key string) error {
	p.tally.add("delete")
	return p.Delete(ctx, key)
}

func (p provided) list(ctx context.Context, prefix, _ string, page func([]Object)) error {
	p.tally.add("list")
	all, err := p.List(ctx, prefix)
	if err == nil {
		page(all)
	}
	return err
}

func (p provided) listFrom(ctx context.Context, want span, page func([]Object)) error {
	seeker, ok := p.Objects.(Seeker)
	if !ok {
		return want.filter(ctx, p, page)
	}
	for more := true; more && want.limit > 0; {
		p.tally.add("list")
		asked := min(want.limit, pageSize)
		objects, err := seeker.ListFrom(ctx, want.prefix, want.after, asked)
		if err != nil {
			return err
		}
		found, err := want.take(objects)
		if err != nil {
			return err
		}
		if more = len(objects) >= asked; more && len(found) == 0 {
			return ErrCannotSeek
		}
		page(found)
	}
	return nil
}

func (p provided) readRange(ctx context.Context, key string, offset, length int64) (data []byte, err error) {
	p.tally.add("read")
	if ranges, ok := p.Objects.(RangeReader); ok {
		return ranges.ReadRange(ctx, key, offset, length)
	}
	data, err = p.Read(ctx, key)
	size := int64(len(data))
	return bytes.Clone(data[min(offset, size):min(offset+length, size)]), err
}

func (provided) close() error { return nil }
