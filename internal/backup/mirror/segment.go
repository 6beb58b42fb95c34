package mirror

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// segment is a stored object and its place in a chain.
type segment struct {
	key      string
	data     []byte
	end      cluster.LogEnd
	previous string    // the SHA-256 of the segment before it
	from     time.Time // of its first entry
}

func parse(key string, data []byte) (segment, error) {
	h, end, err := chain.Peek(key, data)
	return segment{key, data, end, h.Previous, h.From}, err
}

func keyOf(in cluster.LogEnd, number uint64) string { return chain.Key(in.Epoch, in.Chain, number) }

// read returns the segment with that number in the chain of in.
func read(ctx context.Context, st chain.Objects, in cluster.LogEnd, number uint64) (segment, error) {
	data, err := st.Read(ctx, keyOf(in, number))
	if err != nil {
		return segment{}, err
	}
	return parse(keyOf(in, number), data)
}

// isUnusable reports that the store has answered, and holds no good segment at that key.
func isUnusable(err error) bool {
	return errors.Is(err, store.ErrNotFound) || errors.Is(err, chain.ErrDamaged)
}

// recent are the last segments that this node has created. They save reading the other store,
// and are still there if that fails.
type recent []segment

const (
	recentBytes = 4 << 20
	recentCount = 32
)

func (r *recent) add(seg segment) {
	*r = append(*r, seg)
	size := 0
	for i, s := range slices.Backward(*r) {
		if size += len(s.data); i < len(*r)-1 && (size > recentBytes || len(*r)-i > recentCount) {
			*r = slices.Delete(*r, 0, i+1)
			return
		}
	}
}

func (r recent) find(key string) (segment, bool) {
	for _, s := range slices.Backward(r) {
		if s.key == key {
			return s, true
		}
	}
	return segment{}, false
}
