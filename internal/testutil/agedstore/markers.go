package agedstore

import (
	"sort"
	"strings"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
)

// Markers returns how many delete markers a listing has passed to find those objects. A versioned
// bucket has one for each segment and pack that the past has packed or pruned. Later deletions leave none.
func (b *Bucket) Markers(prefix, after string, limit int, found []store.Object) int {
	b.mu.Lock()
	l := b.log
	b.mu.Unlock()
	first := sort.Search(l.markers(), func(i int) bool { return l.marker(i) > after && l.marker(i) >= prefix })
	return sort.Search(l.markers()-first, func(i int) bool {
		key := l.marker(first + i)
		return !strings.HasPrefix(key, prefix) || len(found) == limit && key > found[limit-1].Key
	})
}

func (l *log) markers() int {
	if !l.versioned {
		return 0
	}
	return int(l.packed + l.prunedPacks)
}

// marker returns a marker's key. They are numbered from 0 in the order of their keys.
func (l *log) marker(i int) string {
	n := uint64(i) + 1
	if n <= l.packed {
		return segmentKey(n)
	}
	last := (n - l.packed) * perPack
	return packKey(last-perPack+1, last)
}

func packKey(first, last uint64) string { return root + chain.PackKey(1, 1, first, last, "a9ed") }
