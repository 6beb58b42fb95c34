package chain

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"slices"

	"github.com/quorate/quorate/internal/store"
)

// Lack is a segment or a pack that another store needs.
type Lack struct {
	Part
	Key       string
	Truncated bool   // the other store has a shorter object
	missing   uint64 // the first number that it lacks
}

// Lacking yields, in order, the objects of c with a segment that held lacks. Each store packs by
// itself, so they are compared by number. Whatever is before held's first segment counts as pruned.
// Both chains must be exact.
func (c Chain) Lacking(held Chain) iter.Seq[Lack] {
	return func(yield func(Lack) bool) {
		there, first := held.spans(), held.First()
		for p := range c.Parts() {
			if p.Last < first {
				continue
			}
			same := held.loose
			if p.Pack != "" {
				same = held.packs
			}
			i, found := slices.BinarySearchFunc(same, p, byFirst)
			truncated := found && same[i].Size < p.Size
			missing, lacks := there.lacks(p.between(first, p.Last))
			if (lacks || truncated) && !yield(Lack{p, cmp.Or(p.Pack, c.Key(p.First)), truncated, missing}) {
				return
			}
		}
	}
}

// PutPack is Put for a pack of from, whose content is r. The two stores must agree on the segments
// at the edges of what it adds.
func PutPack(ctx context.Context, from Objects, to Writable, pack Lack, r io.Reader) (Outcome, error) {
	in, _, last, _ := parsePackKey(pack.Key)
	from = WithPacks(from)
	for _, n := range []uint64{pack.missing - 1, last, last + 1} {
		there, err := intactHash(ctx, to, in.key(n))
		if err != nil {
			return 0, err
		}
		if there == "" {
			continue
		}
		if same, err := records(ctx, from, in, n, there); err != nil {
			return 0, err
		} else if !same {
			return Differs, nil
		}
	}
	if _, err := to.Upload(ctx, pack.Key, r); err != nil {
		return 0, err
	}
	return Written, nil
}

// records reports whether st has that hash for a segment, or knows no other. If the segment is
// pruned, the next one tells.
func records(ctx context.Context, st Objects, in id, number uint64, sha256 string) (bool, error) {
	for _, n := range []uint64{number + 1, number} {
		object, err := st.Read(ctx, in.key(n))
		if err != nil && !errors.Is(err, store.ErrNotFound) && !errors.Is(err, ErrDamaged) {
			return false, err
		}
		if h, end, damage := Peek(in.key(n), object); damage == nil {
			return sha256 == h.Previous || sha256 == end.SHA256, nil
		}
	}
	return true, nil
}
