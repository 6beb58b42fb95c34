package chain

import (
	"context"
	"os"
	"sync"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// spoolLimit bounds a Spool's file, and spoolSegments its index. The rest of a longer log is
// read from the store again.
const (
	spoolLimit    = 256 << 20
	spoolSegments = 20_000
)

// Spool keeps the segments read from a store in an unlinked file, so that a log that was
// verified need not be downloaded again to be restored. It is only a cache: whatever it lacks
// or cannot read comes from the store. Safe for concurrent use.
type Spool struct {
	from Objects
	file *os.File

	mu   sync.Mutex
	at   map[string]extent
	size int64
}

type extent struct{ offset, size int64 }

// NewSpool returns an empty Spool whose file is in dir. Close frees it.
func NewSpool(from Objects, dir string) (*Spool, error) {
	f, err := scratch.File(dir)
	if err != nil {
		return nil, err
	}
	return &Spool{from: from, file: f, at: map[string]extent{}}, nil
}

// Close frees the file. A nil Spool has none.
func (s *Spool) Close() {
	if s != nil {
		s.file.Close()
	}
}

// Source is the store behind the Spool.
func (s *Spool) Source() Objects { return s.from }

// List asks the store.
func (s *Spool) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return s.from.List(ctx, prefix)
}

// Read returns the kept copy of a segment if it is undamaged, else the store's.
func (s *Spool) Read(ctx context.Context, key string) ([]byte, error) {
	s.mu.Lock()
	e, kept := s.at[key]
	s.mu.Unlock()
	if kept {
		object := make([]byte, e.size)
		if _, err := s.file.ReadAt(object, e.offset); err == nil && Whole(key, object) == nil {
			return object, nil
		}
	}
	return s.from.Read(ctx, key)
}

// Filling returns the store, with every read copied into the Spool. It never answers from the
// Spool, so a check through it is a check of the store.
func (s *Spool) Filling() Objects { return filling{s} }

type filling struct{ *Spool }

func (f filling) Read(ctx context.Context, key string) ([]byte, error) {
	object, err := f.from.Read(ctx, key)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.at, key)
	if size := int64(len(object)); f.size+size <= spoolLimit && len(f.at) < spoolSegments {
		if _, err := f.file.WriteAt(object, f.size); err == nil {
			f.at[key] = extent{f.size, size}
			f.size += size
		}
	}
	return object, nil
}
