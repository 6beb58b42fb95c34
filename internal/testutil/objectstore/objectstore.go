// Package objectstore makes a store.Store of the objects that a test provides.
package objectstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/store"
)

// Objects is an object store that the caller provides, for objects that fit into memory. Its keys
// include the prefix and the cluster's name. Each method is one request, atomic, and safe for
// concurrent use. A write that returns an error may still take effect.
type Objects interface {
	// Write returns store.ErrExists if onlyIfAbsent is set and the key is taken.
	Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error
	// Read returns store.ErrNotFound if there is no such object.
	Read(ctx context.Context, key string) ([]byte, error)
	// Delete succeeds if there is no such object.
	Delete(ctx context.Context, key string) error
	// List returns the objects whose keys have the prefix, sorted by key.
	List(ctx context.Context, prefix string) ([]store.Object, error)
}

// Seeker is an optional part of Objects. Without it, Store.ListFrom filters List.
type Seeker interface {
	// ListFrom returns the first limit objects of List whose keys are greater than after. limit is at most 1,000.
	ListFrom(ctx context.Context, prefix, after string, limit int) ([]store.Object, error)
}

// RangeReader is an optional part of Objects. Without it, Store.ReadRange reads the whole object.
type RangeReader interface {
	ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error)
}

// Open is store.Open for a store whose requests go to objects. rawURL gives its name and prefix.
func Open(objects Objects, rawURL, cluster string) (*store.Store, error) {
	return store.OpenOn(rawURL, cluster, func(count func(string)) store.Backend { return provided{objects, count} })
}

// pageSize is the most keys that one request lists.
const pageSize = 1000

// provided is the backend over Objects.
type provided struct {
	objects Objects
	count   func(operation string)
}

func (p provided) Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error {
	if onlyIfAbsent {
		p.count("create")
	} else {
		p.count("put")
	}
	return p.objects.Write(ctx, key, data, onlyIfAbsent)
}

func (p provided) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	p.count("read")
	data, err := p.objects.Read(ctx, key)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

func (p provided) Upload(ctx context.Context, key string, r io.Reader) error {
	p.count("upload")
	data, err := io.ReadAll(r)
	if err != nil {
		return fmt.Errorf("reading the source: %w", err)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return p.objects.Write(ctx, key, data, false)
}

func (p provided) Size(ctx context.Context, key string) (int64, error) {
	p.count("size")
	data, err := p.objects.Read(ctx, key)
	return int64(len(data)), err
}

func (p provided) Delete(ctx context.Context, key string) error {
	p.count("delete")
	return p.objects.Delete(ctx, key)
}

func (p provided) List(ctx context.Context, want store.Span, page func([]store.Object)) error {
	seeker, ok := p.objects.(Seeker)
	if !ok || want.Unordered {
		p.count("list")
		all, err := p.objects.List(ctx, want.Prefix)
		for len(all) > 0 && all[0].Key <= want.After {
			all = all[1:]
		}
		if err == nil {
			page(all[:min(len(all), want.Limit)])
		}
		return err
	}
	for more := true; more && want.Limit > 0; {
		p.count("list")
		asked := min(want.Limit, pageSize)
		objects, err := seeker.ListFrom(ctx, want.Prefix, want.After, asked)
		if err != nil {
			return err
		}
		found, err := want.Take(objects)
		if err != nil {
			return err
		}
		if more = len(objects) >= asked; more && len(found) == 0 {
			return store.ErrCannotSeek
		}
		page(found)
	}
	return nil
}

func (p provided) ReadRange(ctx context.Context, key string, offset, length int64) (data []byte, err error) {
	p.count("read")
	if ranges, ok := p.objects.(RangeReader); ok {
		return ranges.ReadRange(ctx, key, offset, length)
	}
	data, err = p.objects.Read(ctx, key)
	size := int64(len(data))
	return bytes.Clone(data[min(offset, size):min(offset+length, size)]), err
}

func (provided) Close() error { return nil }

func (provided) Folders(context.Context, string) ([]string, error) { return nil, errors.ErrUnsupported }
