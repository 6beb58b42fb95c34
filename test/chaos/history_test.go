//go:build integration

package chaos

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// op is one request. A write creates a key of its own, and in the same transaction sets
// one of a few registers to that key's name. A read gets a register.
type op struct {
	node      string
	write     bool
	register  int
	value     string        // written or read; empty if the register does not exist
	call, end time.Duration // since the rig started

	// The rest is zero if the request failed. A failed write may still take effect.
	cluster  uint64
	revision int64 // at which the register got this value
	header   int64 // the cluster's revision in the response
}

func (o op) acknowledged() bool { return o.write && o.cluster != 0 }

// event is what a watch delivered: a write's key, or a restart after a compaction error.
type event struct {
	node      string
	cluster   uint64
	revision  int64
	key       string
	compacted bool // revision is the compaction's
}

// generation numbers the epochs by their revisions: each restore adds a billion.
func generation(revision int64) int64 { return revision / 1_000_000_000 }

// record is what the clients have seen.
type record struct {
	ops    []op    // by end
	events []event // in order of arrival
}

// history collects a record. It is safe for concurrent use.
type history struct {
	began time.Time
	mu    sync.Mutex
	seen  record
}

func newHistory() *history { return &history{began: time.Now()} }

func (h *history) now() time.Duration { return time.Since(h.began) }

// addOp records a request that has just ended.
func (h *history) addOp(o op) op {
	h.mu.Lock()
	defer h.mu.Unlock()
	o.end = h.now()
	h.seen.ops = append(h.seen.ops, o)
	return o
}

func (h *history) addEvent(e event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.seen.events = append(h.seen.events, e)
}

func (h *history) snapshot() record {
	h.mu.Lock()
	defer h.mu.Unlock()
	return record{slices.Clone(h.seen.ops), slices.Clone(h.seen.events)}
}

// acks returns the acknowledged writes.
func (r record) acks() []op {
	return slices.DeleteFunc(slices.Clone(r.ops), func(o op) bool { return !o.acknowledged() })
}

// acksByCluster groups the acknowledged writes by cluster ID, in order of each cluster's first.
func (r record) acksByCluster() (groups [][]op) {
	for _, o := range r.acks() {
		i := slices.IndexFunc(groups, func(g []op) bool { return g[0].cluster == o.cluster })
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], o)
	}
	return groups
}

func (r record) summary() string {
	parts := []string{fmt.Sprintf("%d requests, %d watch events", len(r.ops), len(r.events))}
	for _, g := range r.acksByCluster() {
		parts = append(parts, fmt.Sprintf("cluster %x acknowledged %d writes from %.1fs to %.1fs", g[0].cluster, len(g), g[0].end.Seconds(), g[len(g)-1].end.Seconds()))
	}
	return strings.Join(parts, "; ")
}

func (o op) String() string {
	verb := "read"
	if o.write {
		verb = "write"
	}
	return fmt.Sprintf("%s of r%d=%q on %s from %.3fs to %.3fs (cluster %x, revision %d)", verb, o.register, o.value, o.node, o.call.Seconds(), o.end.Seconds(), o.cluster, o.revision)
}

func (r record) text() (text []byte) {
	for _, o := range r.ops {
		text = fmt.Appendln(text, o)
	}
	for _, e := range r.events {
		text = fmt.Appendf(text, "watch on %s: cluster %x, revision %d, key %q, compacted %t\n", e.node, e.cluster, e.revision, e.key, e.compacted)
	}
	return text
}
