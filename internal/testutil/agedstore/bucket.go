package agedstore

import (
	"context"
	"errors"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

// Page is the most keys that one request lists.
const Page = 1000

// Bucket is an objectstore.Objects that holds what was written to it, and after Age a generated log.
// It is safe for concurrent use.
type Bucket struct {
	Requests

	writing sync.Mutex // taken before mu
	mu      sync.Mutex
	stored  map[string]object
	log     *log
	hidden  map[int]bool    // the log's objects that were deleted or overwritten
	opened  map[string]bool // the log's objects that were read
	saved   string          // a directory with the log's objects
}

type object struct {
	data    []byte
	written time.Time
}

// New returns an empty bucket.
func New() *Bucket { return &Bucket{stored: map[string]object{}, log: new(log)} }

func (b *Bucket) setLog(l *log) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.log, b.hidden, b.opened, b.saved = l, map[int]bool{}, map[string]bool{}, ""
}

// Stored returns the objects that are in memory. They include the snapshots, and the log after the newest.
func (b *Bucket) Stored() map[string][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := map[string][]byte{}
	for key, o := range b.stored {
		all[key] = o.data
	}
	return all
}

// Len counts all objects.
func (b *Bucket) Len() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.stored) + b.log.count() - len(b.hidden)
}

func (b *Bucket) put(key string, data []byte, at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hide(key)
	b.stored[key] = object{data, at}
}

func (b *Bucket) remove(key string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hide(key)
	delete(b.stored, key)
}

func (b *Bucket) hide(key string) {
	if i, found := b.log.search(key); found {
		b.hidden[i] = true
	}
}

// open returns an object and a function that reads between two offsets within it, or nil if there is none.
func (b *Bucket) open(key string) (store.Object, func(from, to int64) []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if o, ok := b.stored[key]; ok {
		return o.listed(key), func(from, to int64) []byte { return o.data[from:to:to] }
	}
	l, saved := b.log, b.saved
	i, found := l.search(key)
	if !found || b.hidden[i] {
		return store.Object{}, nil
	}
	b.opened[key] = true
	return l.object(i), func(from, to int64) []byte {
		if saved == "" {
			return l.read(i, from, to)
		}
		f, data := must(os.Open(filepath.Join(saved, key))), make([]byte, to-from)
		defer f.Close()
		return data[:must(f.ReadAt(data, from))]
	}
}

func (o object) listed(key string) store.Object {
	return store.Object{Key: key, Size: int64(len(o.data)), ModTime: o.written}
}

// Write implements objectstore.Objects.
func (b *Bucket) Write(_ context.Context, key string, data []byte, onlyIfAbsent bool) error {
	b.Add("write", key)
	b.writing.Lock()
	defer b.writing.Unlock()
	if _, read := b.open(key); read != nil && onlyIfAbsent {
		return store.ErrExists
	}
	b.put(key, slices.Clone(data), time.Now())
	return nil
}

// Read implements objectstore.Objects.
func (b *Bucket) Read(ctx context.Context, key string) ([]byte, error) {
	return b.ReadRange(ctx, key, 0, math.MaxInt64)
}

// ReadRange implements objectstore.RangeReader.
func (b *Bucket) ReadRange(_ context.Context, key string, offset, length int64) ([]byte, error) {
	b.Add("read", key)
	o, read := b.open(key)
	if read == nil {
		return nil, store.ErrNotFound
	}
	return read(min(offset, o.Size), min(offset+length, o.Size)), nil
}

// Delete implements objectstore.Objects.
func (b *Bucket) Delete(_ context.Context, key string) error {
	b.Add("delete", key)
	b.remove(key)
	return nil
}

// List implements objectstore.Objects. Each page counts as a request.
func (b *Bucket) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return ListPages(ctx, b, prefix)
}

// ListPages lists a prefix one page at a time.
func ListPages(ctx context.Context, s objectstore.Seeker, prefix string) (all []store.Object, _ error) {
	for after := ""; ; after = all[len(all)-1].Key {
		page, err := s.ListFrom(ctx, prefix, after, Page)
		if all = append(all, page...); err != nil || len(page) < Page {
			return all, err
		}
	}
}

// ListFrom implements objectstore.Seeker.
func (b *Bucket) ListFrom(_ context.Context, prefix, after string, limit int) (found []store.Object, _ error) {
	b.Add("list", prefix)
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, _ := b.log.search(max(prefix, after+" ")); i < b.log.count() && len(found) < limit; i++ {
		if b.hidden[i] {
			continue
		}
		o := b.log.object(i)
		if !strings.HasPrefix(o.Key, prefix) {
			break
		}
		found = append(found, o)
	}
	for key, o := range b.stored {
		if key > after && strings.HasPrefix(key, prefix) {
			found = append(found, o.listed(key))
		}
	}
	return First(found, limit), nil
}

// First sorts the objects, and returns at most limit of them.
func First(objects []store.Object, limit int) []store.Object {
	slices.SortFunc(objects, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	return objects[:min(limit, len(objects))]
}

// Save writes every object below dir, as a directory store. The bucket then reads the log from
// there, so that generating it is no part of a measurement. A pack that has never been read is
// saved as zeros, so run the measured command once before.
func (b *Bucket) Save(ctx context.Context, dir string) error {
	b.mu.Lock()
	opened := maps.Clone(b.opened)
	b.mu.Unlock()
	for _, o := range must(b.List(ctx, "")) {
		path := filepath.Join(dir, o.Key)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		var data []byte
		if opened[o.Key] || !strings.HasSuffix(o.Key, ".pack") {
			data = must(b.Read(ctx, o.Key))
		}
		if err := errors.Join(os.WriteFile(path, data, 0o600), os.Truncate(path, o.Size)); err != nil {
			return err
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.saved = dir
	return nil
}
