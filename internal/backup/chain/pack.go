package chain

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/store"
)

const (
	// A pack has at least minPacked segments. It is full at maxPacked, or at packBytes.
	minPacked = 64
	maxPacked = 8192
	packBytes = 64 << 20
	// readBytes bounds the segments that a packer has in memory, unless one is larger.
	readBytes = 1 << 20
)

// Pack moves the chain's segments with numbers below before into packs, through a temporary file in
// scratch. It needs no key. say hears how many segments each step has deleted.
//
// A segment is deleted only after the same bytes were read from a pack, and only retention deletes a
// pack. So a crash or a second packer leaves at most duplicates. The last segment stays, because it
// shows where the log ends. So does one that is damaged or cannot be read.
func Pack(ctx context.Context, st *store.Store, c Chain, before uint64, scratch string, say func(segments int)) error {
	before = min(before, c.Last())
	old := c.Between(0, before) // the segment at before only confirms the one before it
	if len(old.loose) == 0 || old.loose[0].First == before || c.History().Salvaged() || len(c.packs) == 0 && old.Len() <= minPacked {
		return nil
	}
	p := packer{st: st, in: c.id(), before: before, packs: newUnpacker(st), draft: draft{dir: scratch}, say: say}
	defer p.draft.discard()
	err := listing{}.addPacks(ctx, p.packs, p.in.packFolder(), position{})
	if err == nil {
		err = eachLoose(ctx, st, old, func(batch []Part) error { return p.take(ctx, batch) })
	}
	if err == nil {
		err = cmp.Or(p.flush(ctx), p.unread)
	}
	if err != nil {
		return fmt.Errorf("packing chain %d of epoch %d: %w", c.Number, c.Epoch, err)
	}
	return nil
}

// packer is one call of Pack.
type packer struct {
	st     *store.Store
	in     id
	before uint64
	packs  *unpacker
	say    func(int)

	draft  draft
	held   candidate // waits for the next segment, which records its hash
	unread error     // the first failure to read a segment
}

// candidate is an unpacked segment.
type candidate struct {
	number           uint64
	object           []byte // nil: it is not to be packed
	sha256, previous string
	duplicate        bool // a pack holds the same bytes
	err              error
}

// take packs a batch of listed segments. It skips the rest of a batch that the store keeps failing to return.
func (p *packer) take(ctx context.Context, batch []Part) error {
	for failures := 0; len(batch) > 0 && failures < atOnce; {
		n := 1
		for size := batch[0].Size; n < min(len(batch), atOnce) && size+batch[n].Size <= readBytes; n++ {
			size += batch[n].Size
		}
		read := make([]candidate, n)
		if err := Concurrently(n, func(i int) error {
			read[i] = p.read(ctx, batch[i].First)
			return ctx.Err()
		}); err != nil {
			return err
		}
		batch = batch[n:]
		var duplicates []Part
		for _, next := range read {
			if next.err != nil {
				p.unread, failures = cmp.Or(p.unread, next.err), failures+1
			}
			if next.duplicate && next.number < p.before {
				duplicates = append(duplicates, Part{First: next.number, Last: next.number})
			}
			if err := p.advance(ctx, next); err != nil {
				return err
			}
		}
		if err := p.delete(ctx, duplicates); err != nil {
			return err
		}
	}
	return nil
}

func (p *packer) read(ctx context.Context, number uint64) candidate {
	c := candidate{number: number}
	object, err := p.st.Read(ctx, p.in.key(number))
	if err != nil && !errors.Is(err, store.ErrNotFound) { // else another has packed or pruned it
		c.err = err
	}
	h, end, damage := Peek(p.in.key(number), object)
	if err != nil || damage != nil {
		return c
	}
	c.sha256, c.previous = end.SHA256, h.Previous
	switch packed, err := p.packs.packed(ctx, p.in, number); {
	case err == nil:
		c.duplicate = bytes.Equal(packed, object)
	case errors.Is(err, store.ErrNotFound), errors.Is(err, ErrDamaged):
		c.object = object
	default:
		c.err = err
	}
	return c
}

// advance adds the held segment to the draft if next records its hash. Without a key, nothing else
// shows that its header has arrived unchanged.
func (p *packer) advance(ctx context.Context, next candidate) error {
	held := p.held
	p.held = next
	if held.object == nil || next.number != held.number+1 || next.previous != held.sha256 {
		return p.flush(ctx)
	}
	if err := p.draft.add(held.number, held.object); err != nil || !p.draft.isFull() {
		return err
	}
	return p.flush(ctx)
}

// flush stores the draft and deletes its segments, unless they are too few.
func (p *packer) flush(ctx context.Context) error {
	defer p.draft.discard()
	if len(p.draft.sizes) < minPacked && !p.draft.isFull() {
		return nil
	}
	if err := p.draft.store(ctx, p.st, p.in); err != nil {
		return err
	}
	packed := make([]Part, len(p.draft.sizes))
	for i := range packed {
		packed[i].First = p.draft.first + uint64(i)
		packed[i].Last = packed[i].First
	}
	return p.delete(ctx, packed)
}

func (p *packer) delete(ctx context.Context, segments []Part) error {
	gone, err := deleteParts(ctx, p.st, p.in, segments, atOnce)
	if gone > 0 {
		p.say(gone)
	}
	return err
}
