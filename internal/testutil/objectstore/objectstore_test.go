package objectstore_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/objectstore"
	"github.com/quorate/quorate/internal/testutil/storetest"
)

// inMap is the simplest objectstore.Objects.
type inMap struct {
	sync.Mutex
	data map[string][]byte
}

func (m *inMap) Write(_ context.Context, key string, data []byte, onlyIfAbsent bool) error {
	m.Lock()
	defer m.Unlock()
	if _, exists := m.data[key]; exists && onlyIfAbsent {
		return store.ErrExists
	}
	m.data[key] = slices.Clone(data)
	return nil
}

func (m *inMap) Read(_ context.Context, key string) ([]byte, error) {
	m.Lock()
	defer m.Unlock()
	if data, exists := m.data[key]; exists {
		return data, nil
	}
	return nil, store.ErrNotFound
}

func (m *inMap) Delete(_ context.Context, key string) error {
	m.Lock()
	defer m.Unlock()
	delete(m.data, key)
	return nil
}

func (m *inMap) List(_ context.Context, prefix string) (all []store.Object, _ error) {
	m.Lock()
	defer m.Unlock()
	for _, key := range slices.Sorted(maps.Keys(m.data)) {
		if strings.HasPrefix(key, prefix) {
			all = append(all, store.Object{Key: key, Size: int64(len(m.data[key])), ModTime: time.Now()})
		}
	}
	return all, nil
}

func TestOpen(t *testing.T) {
	storetest.Run(t, func(t *testing.T) *store.Store {
		s, err := objectstore.Open(&inMap{data: map[string][]byte{}}, "mem://objects/prefix", "test")
		if err != nil {
			t.Fatal(err)
		}
		return s
	})
}
