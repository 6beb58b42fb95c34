package archive

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
)

// steady has so many snapshots of an idle cluster, each followed by four segments.
func steady(t *testing.T, snapshots int) *world {
	w := newWorld(t, 0)
	w.line, w.index = replay.Line{Epoch: 1}, firstIndex
	for i := range snapshots {
		if w.snapshot(0); i == 0 {
			w.newChain()
		}
		w.ship(4)
	}
	return w
}

// brief names each bound by its snapshot, as A, or by its segment, as 1.
func (w *world) brief(r Ranges) string {
	name := func(at time.Time) string {
		for i, b := range w.snapshots {
			if b.At.Equal(at) {
				return string(rune('A' + i))
			}
		}
		for i, h := range w.segments {
			if h.To.Sub(at).Abs() <= 1 {
				return fmt.Sprint(i + 1)
			}
		}
		return "?"
	}
	var all []string
	for _, one := range r.All() {
		all = append(all, one.AtPrefix()+name(one.From)+"-"+name(one.To))
	}
	for _, g := range r.Gaps {
		all = append(all, "gap:"+name(g.From)+"-"+name(g.To))
	}
	if r.Unread != nil {
		all = append(all, "unread")
	}
	return strings.Join(all, " ")
}

func (w *world) lose(segments ...int) {
	for _, n := range segments {
		must(w.t, w.Delete(w.t.Context(), w.segments[n-1].Key()))
	}
}

func (w *world) ranges() Ranges {
	r, err := w.Ranges(w.t.Context(), RangeOptions{Known: w.snapshots})
	must(w.t, err)
	return r
}

// TestRanges changes a store that holds A 1 2 3 4 B 5 6 7 8 C 9 10 11 12.
func TestRanges(t *testing.T) {
	t.Parallel()
	restart := func(w *world, unshipped uint64) { w.index += unshipped; w.snapshot(0); w.newChain(); w.ship(4) }
	for story, row := range map[string]struct {
		change func(*world)
		want   string
	}{
		"whole":                            {func(*world) {}, "A-12"},
		"pruned":                           {func(w *world) { w.lose(1, 2, 3, 4) }, "A-A B-12"},
		"a hole":                           {func(w *world) { w.lose(6) }, "A-5 C-12 gap:5-C"},
		"a hole after the newest snapshot": {func(w *world) { w.lose(10) }, "A-9 gap:9-?"},
		"idle since":                       {func(w *world) { w.snapshot(0); w.snapshot(0) }, "A-E"},
		"a new chain that misses nothing":  {func(w *world) { restart(w, 0) }, "A-16"},
		"a new chain that misses writes":   {func(w *world) { restart(w, 5) }, "A-12 D-16 gap:12-D"},
		"a pruned chain's last segment":    {func(w *world) { restart(w, 5); w.lose(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11) }, "A-A B-B C-C D-16"},
		"a new epoch":                      {func(w *world) { w.line.Epoch++; restart(w, 0) }, "A-12 D-16"},
		"a new history": {func(w *world) {
			w.line.History, w.index, w.end.Chain = 1, firstIndex, cluster.History(1).FirstChain()-1
			restart(w, 0)
		}, "history=1/0@A-12 D-16"},
		"a snapshot without its object": {func(w *world) { must(t, w.Delete(t.Context(), w.snapshots[0].Object)) }, "B-12"},
		"a former signer":               {func(w *world) { w.sign(); w.ship(2); w.snapshot(0); w.ship(2) }, "D-16"},
		"a damaged last segment":        {func(w *world) { must(t, w.Put(t.Context(), chain.Key(1, 1, 12), []byte("x"))) }, "A-11"},
		"the store fails for a segment": {func(w *world) { w.Log.Objects = failing{w.Store, chain.Key(1, 1, 1)} }, "A-A B-12 unread"},
	} {
		w := steady(t, 3)
		if row.change(w); w.brief(w.ranges()) != row.want {
			t.Errorf("%s: got %s, want %s", story, w.brief(w.ranges()), row.want)
		}
	}
}

func TestRangesFollowTheLog(t *testing.T) {
	t.Parallel()
	w := steady(t, 2)
	w.index += 5
	w.snapshot(0) // it is ahead of the log
	r := w.ranges()
	w.ship(2)
	other := w.end
	other.Chain++
	for story, row := range map[string]struct {
		got  Ranges
		want string
	}{
		"new segments":                    {r.UpTo(w.end), "A-10"},
		"another chain":                   {r.UpTo(other), "A-8 C-C"},
		"segments that the listing lacks": {r.Expecting(w.end).UpTo(w.end), "A-8 C-C"},
	} {
		if got, since := w.brief(row.got), row.got.Since(w.end); got != row.want || since.IsZero() == (got == "A-10") {
			t.Errorf("%s: got %s since %s, want %s", story, got, since, row.want)
		}
	}
}

func TestRangesCostNothingPerSnapshot(t *testing.T) {
	t.Parallel()
	cost := func(snapshots int) (n int64) {
		w := steady(t, snapshots)
		before := w.Requests()
		w.ranges()
		for op, count := range w.Requests() {
			n += count - before[op]
		}
		return n
	}
	if few, many := cost(2), cost(50); many > few+2 || few > 10 {
		t.Errorf("%d requests with 2 snapshots, and %d with 50", few, many)
	}
}

func TestRefusalsNameTheRanges(t *testing.T) {
	t.Parallel()
	w := steady(t, 3)
	w.lose(6)
	for _, cut := range []replay.Cut{{Time: w.segments[5].To}, {Time: w.now.Add(-time.Hour)}, {Revision: 9999}} {
		c, err := w.Choose(t.Context(), Target{Cut: cut}, Headers)
		err = cmp.Or(err, c.Refusal())
		if got := w.WithRanges(t.Context(), err); !errors.Is(got, err) || strings.Count(fmt.Sprint(got), "\nrestorable: ") != 2 || !strings.Contains(got.Error(), "has a gap") {
			t.Errorf("%s: %v", cut, got)
		}
	}
	for _, err := range []error{nil, errStore} {
		if got := w.WithRanges(t.Context(), err); got != err {
			t.Errorf("%v became %v", err, got)
		}
	}
}
