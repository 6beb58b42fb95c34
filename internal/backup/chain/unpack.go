package chain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// A walk reads small segments in blocks, and a few blocks ahead.
const (
	blockSize    = 512 << 10
	smallSegment = blockSize / 8
	blocksAhead  = 3
	keptBlocks   = maxAhead*smallSegment/blockSize + blocksAhead + 2
	keptIndexes  = atOnce
)

// WithPacks returns st, with a Read that also finds a segment in its pack. It is safe for concurrent use.
func WithPacks(st Objects) Objects {
	if _, already := ability[*unpacker](st); already {
		return st
	}
	return newUnpacker(st)
}

type unpacker struct {
	Objects
	indexes cache[string, []int64]
	blocks  cache[block, []byte]

	mu    sync.Mutex
	known listing // of whole packs
}

type block struct {
	pack   string
	number int64
}

func newUnpacker(st Objects) *unpacker {
	u := &unpacker{Objects: st, known: listing{}}
	u.indexes.limit, u.blocks.limit = keptIndexes, keptBlocks
	return u
}

// Source is the store behind the packs.
func (u *unpacker) Source() Objects { return u.Objects }

func (u *unpacker) learn(packs []store.Object) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.known.add(packs)
	_, _ = u.known.chains(nil) // sorts them, and drops repeats
}

// holding returns the known packs with that segment.
func (u *unpacker) holding(in id, number uint64) (found []Part) {
	u.mu.Lock()
	defer u.mu.Unlock()
	packs := u.known.of(in).packs
	after, _ := slices.BinarySearchFunc(packs, Part{First: number + 1}, byFirst)
	for _, p := range slices.Backward(packs[:after]) {
		if number-p.First >= maxIndexed {
			break
		}
		if p.holds(number) {
			found = append(found, p)
		}
	}
	return found
}

// Read prefers a known pack, because a shipper that was paused may create a packed segment's
// number again. An unpacked segment replaces one that is damaged in its pack.
func (u *unpacker) Read(ctx context.Context, key string) ([]byte, error) {
	in, number, ok := locate(key)
	if !ok || cluster.HistoryOf(in.chain).Salvaged() { // never packed
		return u.Objects.Read(ctx, key)
	}
	object, unusable := u.packed(ctx, in, number)
	if unusable == nil {
		return object, nil
	}
	object, err := u.Objects.Read(ctx, key)
	switch {
	case !errors.Is(err, store.ErrNotFound):
		return object, err
	case errors.Is(unusable, store.ErrNotFound), errors.Is(unusable, ErrDamaged):
	default:
		return nil, unusable
	}
	// It may have been packed just now. A segment is deleted only after its pack is stored.
	packs, failed := listAtLeast(ctx, u.Objects, in.packFolder(), in.packsFrom(number), atOnce)
	if failed != nil {
		return nil, failed
	}
	u.learn(packs)
	if object, unusable = u.packed(ctx, in, number); errors.Is(unusable, store.ErrNotFound) {
		return nil, err
	}
	return object, unusable
}

// packed returns an intact segment from the known packs. A store's failure outranks ErrDamaged,
// and that outranks store.ErrNotFound.
func (u *unpacker) packed(ctx context.Context, in id, number uint64) ([]byte, error) {
	var failure, damage error
	for _, p := range u.holding(in, number) {
		switch object, err := u.extract(ctx, p, in, number); {
		case err == nil:
			return object, nil
		case errors.Is(err, ErrDamaged):
			damage = fmt.Errorf("reading segment %d from %s: %w", number, p.Pack, err)
		case !errors.Is(err, store.ErrNotFound):
			failure = err
		}
	}
	return nil, cmp.Or(failure, damage, store.ErrNotFound)
}

// walking marks the context of reads that come in order.
type walking struct{}

func (u *unpacker) extract(ctx context.Context, p Part, in id, number uint64) ([]byte, error) {
	offsets, err := u.indexes.get(ctx, p.Pack, func(ctx context.Context) ([]int64, error) {
		index, err := u.readRange(ctx, p, 0, indexSize(int(p.len())))
		if err != nil {
			return nil, err
		}
		return readIndex(index, int(p.len()))
	})
	if err != nil {
		return nil, err
	}
	from, to := offsets[number-p.First], offsets[number-p.First+1]
	if ctx.Value(walking{}) != nil && to-from <= smallSegment {
		if object := u.fromBlocks(ctx, p, from, to); Whole(in.key(number), object) == nil {
			return object, nil
		}
	}
	object, err := u.readRange(ctx, p, from, to)
	if err != nil {
		return nil, err
	}
	return object, Whole(in.key(number), object)
}

// fromBlocks returns a part of a pack, or less after a failure.
func (u *unpacker) fromBlocks(ctx context.Context, p Part, from, to int64) []byte {
	fetch := func(n int64) func(context.Context) ([]byte, error) {
		return func(ctx context.Context) ([]byte, error) { return u.readRange(ctx, p, n*blockSize, (n+1)*blockSize) }
	}
	for n := from / blockSize; n <= to/blockSize+blocksAhead && n*blockSize < p.Size; n++ {
		u.blocks.start(ctx, block{p.Pack, n}, fetch(n))
	}
	object := make([]byte, 0, to-from)
	for from < to {
		n, offset := from/blockSize, from%blockSize
		data, err := u.blocks.get(ctx, block{p.Pack, n}, fetch(n))
		if err != nil || int64(len(data)) <= offset {
			break
		}
		data = data[offset:min(offset+to-from, int64(len(data)))]
		object, from = append(object, data...), from+int64(len(data))
	}
	return object
}

// readRange returns less where the pack ends early.
func (u *unpacker) readRange(ctx context.Context, p Part, from, to int64) ([]byte, error) {
	st, ok := ability[interface {
		ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error)
	}](u.Objects)
	if !ok {
		return nil, fmt.Errorf("reading a part of %s: %w", p.Pack, errors.ErrUnsupported)
	}
	if to = min(to, p.Size); from >= to {
		return nil, nil
	}
	return st.ReadRange(ctx, p.Pack, from, to-from)
}
