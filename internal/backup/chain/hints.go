package chain

import (
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	versioned "github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/sys/slice"
)

const hintsKey = "ledger/log-start.json"

// NoteEvery is after how many new segments NoteChain is due again. Two pages then reach the log's end.
// Under constant writes the hint gets 180 versions a day, and some S3 servers take only 10,000 of a key.
const NoteEvery = 2*page - 50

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

// readHints returns none if they are absent or damaged. It also returns none with an error, so a
// listing may ignore that. A writer must not, or it would drop what is recorded.
func readHints(ctx context.Context, st Objects) (h hints, _ error) {
	data, err := st.Read(ctx, hintsKey)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return hints{}, err
	}
	if versioned.Unmarshal(data, &h) != nil {
		return hints{}, nil
	}
	return h, nil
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
// If no start is recorded, it lists from the front, and so finds whatever has been put back.
func NoteStarts(ctx context.Context, st Objects) error {
	recorded, err := readHints(ctx, st)
	if err != nil {
		return err
	}
	o := newOutliner(ctx, st)
	o.hints = func() hints { return recorded }
	list := o.all
	if len(positions(recorded.Starts, 0)) == 0 {
		list = o.fromFront
	}
	found, err := list(ctx, 0)
	chains, err := found.chains(err)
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

// NoteChain is NoteEnd, and then NoteStarts if the starts are needed and out of date. They are if
// the chain is new, or if a packer or pruner is at work or was killed.
func NoteChain(ctx context.Context, st Objects, end cluster.LogEnd) error {
	// The end comes first, because the boot check needs it, and the starts may take a long listing.
	if err := NoteEnd(ctx, st, end); err != nil || !hasMarkers(st) {
		return err
	}
	h, err := readHints(ctx, st)
	if err != nil {
		return err
	}
	starts := positions(h.Starts, 0)
	isRecorded := slices.ContainsFunc(starts, func(p position) bool { return p.id == id{end.Epoch, end.Chain} })
	if isRecorded && !slices.ContainsFunc(starts, func(p position) bool { return isDeleted(ctx, st, p.key(p.number)) }) {
		return nil
	}
	return NoteStarts(ctx, st)
}

// NoteEnd records how far a long chain reaches.
func NoteEnd(ctx context.Context, st Objects, end cluster.LogEnd) error {
	if end.Number < NoteEvery {
		return nil
	}
	h, err := readHints(ctx, st)
	if err != nil {
		return err
	}
	in := id{end.Epoch, end.Chain}
	ends := slice.Pick(positions(h.Ends, 0), func(p position) (string, bool) { return p.key(p.number), p.id != in })
	ends = append(ends, in.key(end.Number))
	slices.Sort(ends)
	h.Ends = ends
	return writeHints(ctx, st, h)
}

// ForgetStarts makes listings cover the whole log again. Call it after putting segments back.
func ForgetStarts(ctx context.Context, st Objects) error {
	h, err := readHints(ctx, st)
	if err == nil && len(h.Starts) == 0 {
		return nil
	}
	return writeHints(ctx, st, hints{Ends: h.Ends})
}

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
