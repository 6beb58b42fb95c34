package agedstore

import (
	"maps"
	"path"
	"strings"
	"sync"
)

// Requests counts the requests to a store. The zero value is ready, and safe for concurrent use.
type Requests struct {
	mu     sync.Mutex
	counts Counts
}

// Counts are numbers of requests by kind, such as "list log" or "read backups.json".
type Counts map[string]int

// Add counts one request for a key or a prefix.
func (r *Requests) Add(verb, key string) {
	folder, _, _ := strings.Cut(strings.TrimPrefix(key, root), "/")
	if key == HintKey {
		folder = "hint"
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts == nil {
		r.counts = Counts{}
	}
	r.counts[verb+" "+folder+path.Ext(key)]++
}

// Counts returns the requests since Reset.
func (r *Requests) Counts() Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.counts)
}

// Reset forgets the requests so far.
func (r *Requests) Reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.counts)
}

// Total adds up the counts.
func (c Counts) Total() (total int) {
	for _, n := range c {
		total += n
	}
	return total
}
