package timeline

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// Share is what the keys under one prefix take.
type Share struct {
	Prefix string `json:"-"`
	Keys   int64  `json:"keys"`
	Bytes  int64  `json:"bytes"` // of the keys and their values
	// Writes are puts and deletes. etcd keeps each until a compaction, so they fill the database too.
	Writes       int64 `json:"writes"`
	WrittenBytes int64 `json:"written_bytes"`
}

// Usage is what fills the database at one point.
type Usage struct {
	At cluster.Point
	// WritesAfter is the revision after which writes are counted: the last compaction before
	// the snapshot that was read.
	WritesAfter int64
	Shares      []Share // the largest first
}

// Usage sums up the keys in a range by their first depth path elements.
func (r *Reader) Usage(ctx context.Context, in keytable.Range, at Target, depth int) (Usage, error) {
	var shares map[string]*Share
	share := func(key string) *Share {
		prefix := prefixOf(key, depth)
		if shares[prefix] == nil {
			prefix = strings.Clone(prefix)
			shares[prefix] = &Share{Prefix: prefix}
		}
		return shares[prefix]
	}
	var u Usage
	count := func(c keytable.Change) {
		u.WritesAfter = cmp.Or(u.WritesAfter, c.Revision-1)
		if in.Contains(c.Key) {
			s := share(c.Key)
			if s.Writes, s.WrittenBytes = s.Writes+1, s.WrittenBytes+int64(len(c.Key)); !c.Deleted {
				s.WrittenBytes += int64(c.Size)
			}
		}
	}
	restart := func() func(keytable.Change) {
		shares, u.WritesAfter = map[string]*Share{}, 0
		return count
	}
	err := r.withState(ctx, at, restart, func(_ context.Context, f *replay.Follower) error {
		for key, size := range f.Sizes(in) {
			s := share(key)
			s.Keys, s.Bytes = s.Keys+1, s.Bytes+int64(len(key))+size
		}
		u.At, u.WritesAfter = f.Point(), cmp.Or(u.WritesAfter, f.Revision())
		return nil
	})
	if err != nil {
		return Usage{}, err
	}
	if len(shares) == 0 {
		r.warnNoKey(in, "at that point")
	}
	for _, s := range shares {
		u.Shares = append(u.Shares, *s)
	}
	slices.SortFunc(u.Shares, func(a, b Share) int {
		return cmp.Or(cmp.Compare(max(b.Bytes, b.WrittenBytes), max(a.Bytes, a.WrittenBytes)), strings.Compare(a.Prefix, b.Prefix))
	})
	return u, nil
}

// prefixOf returns a key up to its depth-th slash, or its last one. A leading slash does not count.
func prefixOf(key string, depth int) string {
	end := 0
	if strings.HasPrefix(key, "/") {
		end = 1
	}
	for ; depth > 0; depth-- {
		i := strings.IndexByte(key[end:], '/')
		if i < 0 {
			break
		}
		end += i + 1
	}
	return key[:end]
}
