package chain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	versioned "github.com/quorate/quorate/internal/sys/format"
)

// In a versioned S3 bucket every pruned segment leaves a delete marker, and a listing of the log
// must pass them all. startsKey names the first segment of each chain, so that a listing can
// begin there. It is only a hint: without it, or if it is wrong, the whole log is listed.
const startsKey = "ledger/log-start.json"

type starts struct {
	Segments []string `json:"segments"` // keys, oldest chain first
}

// skipping is a store whose listings can begin at a key.
type skipping interface {
	Objects
	StartsAfter() bool
	ListAfter(ctx context.Context, prefix, after string) ([]store.Object, error)
	Put(ctx context.Context, key string, data []byte) error
}

func asSkipping(st Objects) (skipping, bool) {
	if cache, ok := st.(interface{ Source() Objects }); ok {
		st = cache.Source()
	}
	s, ok := st.(skipping)
	return s, ok && s.StartsAfter()
}

// start is the first segment of a chain.
type start struct {
	epoch  cluster.Epoch
	chain  int
	number uint64
}

func (s start) before() string { return Key(s.epoch, s.chain, s.number-1) }

// readStarts returns those of the epoch, or with 0 of all. It returns none if the hint is unusable.
func readStarts(ctx context.Context, st Objects, epoch cluster.Epoch) (all []start) {
	var hint starts
	if data, err := st.Read(ctx, startsKey); err != nil || versioned.Unmarshal(data, &hint) != nil || !slices.IsSorted(hint.Segments) {
		return nil
	}
	for _, key := range slices.Compact(hint.Segments) {
		e, c, n, ok := parseKey(key)
		if !ok || n == 0 || len(all) > 0 && all[len(all)-1].epoch == e && all[len(all)-1].chain == c {
			return nil
		}
		if epoch == 0 || e == epoch {
			all = append(all, start{e, c, n})
		}
	}
	return all
}

// listSegments lists the segments of an epoch, or with 0 of all.
func listSegments(ctx context.Context, st Objects, epoch cluster.Epoch) ([]store.Object, error) {
	if s, ok := asSkipping(st); ok {
		if all, right, err := listFromStarts(ctx, s, epoch); right || err != nil {
			return all, err
		}
	}
	return st.List(ctx, EpochPrefix(epoch))
}

// listFromStarts lists each known chain from its start, and everything after an epoch's last one.
// right is false if there is no hint, or if the store contradicts it.
func listFromStarts(ctx context.Context, st skipping, epoch cluster.Epoch) (all []store.Object, right bool, err error) {
	known := readStarts(ctx, st, epoch)
	for i, s := range known {
		prefix := EpochPrefix(epoch)
		if i+1 < len(known) {
			if prefix = EpochPrefix(s.epoch); known[i+1].epoch == s.epoch {
				prefix += fmt.Sprintf("%06d/", s.chain)
			}
		}
		objects, err := st.ListAfter(ctx, prefix, s.before())
		if err != nil || len(objects) == 0 { // a hint that leads nowhere must not make the log look empty
			return nil, false, err
		}
		if s.number > 1 {
			if _, err := st.Read(ctx, s.before()); !errors.Is(err, store.ErrNotFound) { // earlier segments were put back
				return nil, false, err
			}
		}
		all = append(all, objects...)
	}
	return all, len(known) > 0, nil
}

// EpochPrefix is where an epoch's segments are, or with 0 all of them.
func EpochPrefix(epoch cluster.Epoch) string {
	if epoch == 0 {
		return Prefix
	}
	return fmt.Sprintf("%s%010d/", Prefix, epoch)
}

// NoteStarts records where each chain starts now. Call it after pruning.
func NoteStarts(ctx context.Context, st Objects) error {
	if _, ok := asSkipping(st); !ok {
		return nil
	}
	chains, err := List(ctx, st, 0)
	if err != nil {
		return err
	}
	return writeStarts(ctx, st, chains)
}

// NoteChain calls NoteStarts, unless the start of the chain that ends at end is recorded.
func NoteChain(ctx context.Context, st Objects, end cluster.LogEnd) error {
	if _, ok := asSkipping(st); !ok || slices.ContainsFunc(readStarts(ctx, st, end.Epoch), func(s start) bool { return s.chain == end.Chain }) {
		return nil
	}
	return NoteStarts(ctx, st)
}

// ForgetStarts makes listings cover the whole log again. Call it after putting segments back.
func ForgetStarts(ctx context.Context, st Objects) error { return writeStarts(ctx, st, nil) }

func writeStarts(ctx context.Context, st Objects, chains []Chain) error {
	s, ok := asSkipping(st)
	if !ok {
		return nil
	}
	var hint starts
	for _, c := range chains {
		hint.Segments = append(hint.Segments, c.Key(c.First()))
	}
	data, err := versioned.Marshal(hint)
	if err != nil {
		return err
	}
	return s.Put(ctx, startsKey, data)
}
