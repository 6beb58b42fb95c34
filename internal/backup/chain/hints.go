package chain

import (
	"context"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	versioned "github.com/quorate/quorate/internal/sys/format"
)

const hintsKey = "ledger/log-start.json"

// NoteEvery is after how many new segments NoteChain is due again, so that one page reaches the log's end.
const NoteEvery = page / 2

// hints say where listings may begin. Each is a list of segments' keys, oldest chain first.
type hints struct {
	// Starts has the first unpacked segment of each chain. In a versioned S3 bucket every deleted
	// segment leaves a marker, which a listing from the front must pass.
	Starts []string `json:"segments"`
	// Ends has a recent segment of each long chain.
	Ends []string `json:"ends,omitempty"`
}

// position is a segment in a hint.
type position struct {
	id
	number uint64
}

// hasMarkers reports that listings of the store should begin at Starts.
func hasMarkers(st Objects) bool {
	s, ok := ability[interface{ StartsAfter() bool }](st)
	return ok && s.StartsAfter()
}

// readHints returns none if they cannot be read.
func readHints(ctx context.Context, st Objects) (h hints) {
	if data, err := st.Read(ctx, hintsKey); err != nil || versioned.Unmarshal(data, &h) != nil {
		return hints{}
	}
	return h
}

// positions returns those of the epoch, or with 0 of all. It returns none if the hint is unusable.
func positions(keys []string, epoch cluster.Epoch) (all []position) {
	if !slices.IsSorted(keys) {
		return nil
	}
	for _, key := range keys {
		in, n, ok := locate(key)
		if !ok || n == 0 || len(all) > 0 && all[len(all)-1].id == in {
			return nil
		}
		if epoch == 0 || in.epoch == epoch {
			all = append(all, position{in, n})
		}
	}
	return all
}

// NoteStarts records where each chain starts and ends now. Call it after pruning or packing.
func NoteStarts(ctx context.Context, st Objects) error {
	chains, err := ListUnpacked(ctx, st, 0)
	if err != nil {
		return err
	}
	var h hints
	for _, c := range chains {
		if c.packs = nil; len(c.loose) > 0 && hasMarkers(st) {
			h.Starts = append(h.Starts, c.Key(c.First()))
		}
		if c.Last() >= NoteEvery {
			h.Ends = append(h.Ends, c.Key(c.Last()))
		}
	}
	return writeHints(ctx, st, h)
}

// NoteChain is NoteEnd, but calls NoteStarts if the chain's start is needed and not recorded.
func NoteChain(ctx context.Context, st Objects, end cluster.LogEnd) error {
	if hasMarkers(st) && !slices.ContainsFunc(positions(readHints(ctx, st).Starts, end.Epoch), func(p position) bool { return p.chain == end.Chain }) {
		return NoteStarts(ctx, st)
	}
	return NoteEnd(ctx, st, end)
}

// NoteEnd records how far a long chain reaches.
func NoteEnd(ctx context.Context, st Objects, end cluster.LogEnd) error {
	if end.Number < NoteEvery {
		return nil
	}
	h, in := readHints(ctx, st), id{end.Epoch, end.Chain}
	ends := []string{in.key(end.Number)}
	for _, p := range positions(h.Ends, 0) {
		if p.id != in {
			ends = append(ends, p.key(p.number))
		}
	}
	slices.Sort(ends)
	h.Ends = ends
	return writeHints(ctx, st, h)
}

// ForgetStarts makes listings cover the whole log again. Call it after putting segments back.
func ForgetStarts(ctx context.Context, st Objects) error { return writeHints(ctx, st, hints{}) }

func writeHints(ctx context.Context, st Objects, h hints) error {
	s, ok := ability[interface {
		Put(ctx context.Context, key string, data []byte) error
	}](st)
	if !ok || len(h.Ends) == 0 && !hasMarkers(st) {
		return nil
	}
	data, err := versioned.Marshal(h)
	if err != nil {
		return err
	}
	return s.Put(ctx, hintsKey, data)
}
