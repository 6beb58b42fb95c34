package archive

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/status"
)

// TestStatusShowsWhatListShows compares the two ways to the ranges. `backup list` reads the store
// anew. The leader's agent remembers the manifests, and extends an earlier listing as the log grows.
func TestStatusShowsWhatListShows(t *testing.T) {
	t.Parallel()
	for seed := range 2 * *worlds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, long := newWorld(t, seed), 0
			if seed%60 == 1 {
				long = 1400
			}
			w.live(long)
			w.idleGap()
			w.ship(w.rand.IntN(3))
			known := slices.Clone(w.snapshots)
			slices.Reverse(known)
			w.decay()
			w.spoil()
			list := func() Ranges {
				r, err := w.Ranges(t.Context(), RangeOptions{Known: known})
				must(t, err)
				return r.Expecting(w.end)
			}
			listed := list()
			for range 3 {
				if !listed.Follows(w.end) {
					listed = list()
				}
				listed = listed.UpTo(w.end)
				fresh, err := w.Ranges(t.Context(), RangeOptions{})
				must(t, cmp.Or(err, fresh.Unread))
				newest, _ := fresh.Newest(5)
				got, want := w.status(listed), Describe(newest, fresh.Gaps[max(0, len(fresh.Gaps)-5):])
				if !slices.Equal(got, want) {
					t.Fatalf("status shows\n%s\nbut the store has\n%s\n\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"), strings.Join(w.story, "\n"))
				}
				w.ship(1 + w.rand.IntN(3))
			}
		})
	}
}

// status returns the lines that `quorate status` prints if the leader's agent has found r.
func (w *world) status(r Ranges) []string {
	newest, _ := r.Newest(5)
	leader := cluster.Report{Cluster: "test", Keeper: true, Etcd: cluster.EtcdState{Healthy: true},
		Restorable: &cluster.Restorable{Ranges: newest}, Gaps: r.Gaps[max(0, len(r.Gaps)-5):]}
	s := status.Summarize("test", 1, []cluster.Report{leader}, nil, w.now)
	return Describe(s.Restorable.Ranges, s.Gaps)
}

// idleGap begins a new chain after an entry that changes no key, and that was never shipped.
func (w *world) idleGap() {
	w.shipUpTo(w.index/7*7+13, w.rand.Uint64N(3))
	w.index++
	w.now = w.now.Add(time.Minute)
	w.snapshot(0)
	w.newChain()
}

// shipUpTo stores one segment that ends at an index, and whose revision is that of lag entries earlier.
func (w *world) shipUpTo(index, lag uint64) {
	s := chain.Segment{Header: chain.Header{Cluster: "test", Epoch: w.line.Epoch, Chain: w.end.Chain, Number: w.end.Number + 1, Previous: w.end.SHA256,
		Etcd: etcdversion.Version, From: w.tick(), To: w.tick(), First: w.end.Index + 1, Last: index,
		FirstRevision: w.end.Revision, LastRevision: w.revision(w.line.Epoch, index-lag),
		Ceiling: chain.Bound{Index: index - lag, Revision: w.revision(w.line.Epoch, index)}}}
	if s.Number == 1 {
		s.Base = w.snapshots[len(w.snapshots)-1].Key
	}
	for i := s.First; i <= s.Last; i++ {
		s.Entries = append(s.Entries, w.entry(i))
	}
	object, end, err := w.Log.Codec.Encode(s)
	must(w.t, err)
	must(w.t, w.Create(w.t.Context(), s.Key(), object))
	w.index, w.end, w.segments = index, end, append(w.segments, s.Header)
}

// spoil damages some objects in ways that no listing shows, and marks those that an agent would.
func (w *world) spoil() {
	for range w.rand.IntN(4) {
		b, h := pick(w, w.snapshots), pick(w, w.segments)
		key := pick(w, []string{h.Key(), b.Object, b.Key})
		data, err := w.Read(w.t.Context(), key)
		if err != nil { // lost or packed
			continue
		}
		data[0]++
		w.say("damaged %s", key)
		must(w.t, w.Put(w.t.Context(), key, data))
		switch key {
		case h.Key():
			must(w.t, w.MarkDamage(w.t.Context(), map[string]bool{key: true}))
		case b.Object:
			must(w.t, w.MarkDamage(w.t.Context(), map[string]bool{b.Key: true}))
		}
	}
}

// TestGapNeedsAWrite: a new chain begins after an entry that changes no key, and perhaps more that do.
func TestGapNeedsAWrite(t *testing.T) {
	t.Parallel()
	for story, row := range map[string]struct {
		lag, writes uint64
		gaps        int
	}{
		"nothing was written":                       {0, 0, 0},
		"nor after a segment with a lower revision": {2, 0, 0},
		"a key was written":                         {0, 1, 1},
		"more than such a segment can hold":         {2, 3, 1},
	} {
		w := steady(t, 1)
		w.shipUpTo(w.end.Index/7*7+13, row.lag)
		w.index += 1 + row.writes
		w.snapshot(0)
		w.newChain()
		if w.ship(2); len(w.ranges().Gaps) != row.gaps {
			t.Errorf("%s: %s", story, w.brief(w.ranges()))
		}
	}
}

// TestMarkedMisfitEndsARange: the segment is intact, but belongs to another log.
func TestMarkedMisfitEndsARange(t *testing.T) {
	t.Parallel()
	for number, want := range map[uint64]string{6: "A-5 C-12 gap:5-C", 12: "A-11"} {
		w := steady(t, 3)
		s, _, err := w.Log.Segment(t.Context(), 1, 1, number)
		must(t, err)
		s.Previous = strings.Repeat("1", 64)
		object, _, err := w.Log.Codec.Encode(s)
		must(t, err)
		must(t, w.Put(t.Context(), s.Key(), object))
		must(t, w.MarkDamage(t.Context(), map[string]bool{chain.Key(1, 1, number): true}))
		if got := w.brief(w.ranges()); got != want {
			t.Errorf("segment %d: got %s, want %s", number, got, want)
		}
	}
}
