// Package agedstore gives a new cluster a long past: two log segments a second, and the snapshots
// that retention leaves. Segments and packs are generated when they are read, so 70 days cost
// little more than an hour. Nothing is encrypted.
//
// A segment's hash depends on all earlier ones, which is too much to compute. So each segment is
// valid by itself, but records its predecessor's hash only after the newest snapshot and in
// Past.Linked. A walk elsewhere reports damage, and packing leaves those segments alone.
package agedstore

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

const (
	// Cluster is the name of the cluster, which is in its first epoch.
	Cluster = "test"
	// HintKey is where agents note the ends of the log.
	HintKey = root + "ledger/log-start.json"
	// Tail is the log after the newest snapshot. It is the same at every age.
	Tail = 2 * time.Minute
	// Day is 24 hours.
	Day = 24 * time.Hour

	root = Cluster + "/"
)

// Layout is how the old log is stored.
type Layout string

const (
	// Packed has a pack for each hour but the last seven, and a hint of the log's end.
	Packed Layout = "packed"
	// Unpacked is what 0.3.0 wrote: an object for each segment, and no hint of the end.
	Unpacked Layout = "unpacked"
)

// Hint is the state of HintKey in the Packed layout.
type Hint string

const (
	// Current is what an agent writes after packing.
	Current Hint = ""
	// Stale was written in the first hour. Everything that it names has been packed since.
	Stale Hint = "stale hint"
	// Missing is no object.
	Missing Hint = "no hint"
)

// Past describes what a cluster has stored.
type Past struct {
	Age    time.Duration // from the first snapshot to the newest, in whole hours
	Layout Layout
	Writes int // in each segment; 0: one
	Hint   Hint
	// Pruned is how much of a Packed log's beginning is deleted, in whole hours. The snapshots stay.
	Pruned time.Duration
	// Versioned gives the bucket delete markers; see Bucket.Markers.
	Versioned bool
	// Keys sign the snapshots and the log; nil: nothing is signed.
	Keys *seal.Sealer
	// Linked is a further part of the log that can be walked, as times since its start.
	Linked struct{ From, To time.Duration }
}

func (p Past) String() string {
	s := fmt.Sprintf("%dd %s", p.Age/Day, p.Layout)
	if p.Age < Day {
		s = fmt.Sprintf("%dh %s", p.Age/time.Hour, p.Layout)
	}
	if p.Versioned {
		s += ", versioned"
	}
	if p.Hint != Current {
		s += ", " + string(p.Hint)
	}
	return s
}

// Age replaces the bucket's snapshots and log with a past that ends now, and moves the data
// directories of the cluster's etcds to that end. They must be stopped, and the first must have
// applied every write.
func (b *Bucket) Age(ctx context.Context, p Past, etcdVersion string, dataDirs ...string) error {
	o, err := readOrigin(dataDirs)
	if err != nil {
		return err
	}
	l := &log{origin: o, etcd: etcdVersion, began: time.Now().Add(-p.Age - Tail).UTC(), writes: uint64(cmp.Or(p.Writes, 1)), last: segmentsIn(p.Age + Tail)}
	l.versioned, l.keys = p.Versioned, p.Keys
	if p.Layout == Packed {
		l.packed = segmentsIn(max(0, p.Age-7*time.Hour))
		l.prunedPacks = min(l.packed, segmentsIn(p.Pruned)) / perPack
	}
	for key := range b.Stored() {
		if IsReplaced(key) {
			b.remove(key)
		}
	}
	st, err := objectstore.Open(b, "s3://aged", Cluster)
	if err != nil {
		return err
	}
	if err := l.storeSnapshots(ctx, st, dataDirs[0], p.Age); err != nil {
		return err
	}
	for _, dir := range dataDirs {
		if err := l.fastForward(dir); err != nil {
			return err
		}
	}
	l.link(p)
	b.setLog(l)
	for n := segmentsIn(p.Age); n <= l.last; n++ {
		b.put(segmentKey(n), l.segment(n), l.timeAfter(n))
	}
	switch {
	case p.Layout == Unpacked:
		return b.Write(ctx, HintKey, OldHint(), false)
	case p.Hint == Stale:
		return b.Write(ctx, HintKey, hint{[]string{chain.Key(1, 1, 1)}, []string{chain.Key(1, 1, perPack)}}.encode(), false)
	case p.Hint == Missing:
		return nil
	}
	return chain.NoteStarts(ctx, st)
}

// IsReplaced reports that Age deletes the object with that key.
func IsReplaced(key string) bool { return !strings.HasPrefix(key, root+"ledger/") || key == HintKey }

// OldHint is the content of HintKey in the Unpacked layout. An agent that has run since has added to it.
func OldHint() []byte { return hint{Starts: []string{chain.Key(1, 1, 1)}}.encode() }

type hint struct {
	Starts []string `json:"segments"`
	Ends   []string `json:"ends,omitempty"`
}

func (h hint) encode() []byte { return must(format.Marshal(h)) }

// must is for what only a bug in this package can fail.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
