package timeline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// The fixture has snapshots at revisions 1, 20 and 34. Its segments end at 10, 19, 28 and so on
// up to 64. Revision N puts the value N-2 in the key k.

type harm func(t *testing.T, dir string, manifests []string)

func remove(segments ...uint64) harm {
	return func(t *testing.T, dir string, _ []string) {
		for _, n := range segments {
			if err := os.Remove(filepath.Join(dir, chain.Key(1, 1, n))); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func flip(t *testing.T, path string) {
	data, err := os.ReadFile(path)
	if err == nil {
		data[len(data)-5] ^= 1
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func damageSnapshot(i int) harm {
	return func(t *testing.T, dir string, manifests []string) {
		parts, _ := filepath.Glob(filepath.Join(dir, strings.TrimSuffix(manifests[i], ".json")+"*"))
		flip(t, parts[slices.IndexFunc(parts, func(p string) bool { return !strings.HasSuffix(p, ".json") })])
	}
}

func damageSegment(n uint64) harm {
	return func(t *testing.T, dir string, _ []string) { flip(t, filepath.Join(dir, chain.Key(1, 1, n))) }
}

func fixture(t *testing.T, log bool, damage harm) *Reader {
	dir, manifests := storefixture.Write(t, version.Version, log, nil)
	if damage != nil {
		damage(t, filepath.Join(dir, "test"), manifests)
	}
	return readerOf(t, dir)
}

func readerOf(t *testing.T, dir string) *Reader {
	scratch := t.TempDir()
	t.Cleanup(func() {
		if left, _ := os.ReadDir(scratch); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	})
	a, err := archive.Open(t.Context(), config.Stored{Place: config.Place{Store: "file://" + dir, Cluster: "test"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	return New(a, Options{Dir: scratch, Progress: func(string, int64, int64) {}, Warn: func(string) {}})
}

func at(t *testing.T, flag, text string) Target {
	if text == "" {
		return Target{Flag: flag}
	}
	cut, err := replay.ParseCut(text)
	if err != nil {
		t.Fatal(err)
	}
	return Target{Cut: cut, Flag: flag}
}

// runs records revisions as runs, such as "2-19 gap 21-64".
type runs struct {
	text        []string
	first, last int64
}

func (r *runs) Change(keytable.Change) {}

func (r *runs) Revision(at cluster.Point, _ replay.Origin, _ int) func() error {
	return func() error {
		if at.Revision != r.last+1 || r.first == 0 {
			r.end()
			r.first = at.Revision
		}
		r.last = at.Revision
		return nil
	}
}

func (r *runs) Gap(Gap) error {
	r.end()
	r.text = append(r.text, "gap")
	return nil
}

func (r *runs) end() {
	if r.first > 0 {
		r.text, r.first = append(r.text, fmt.Sprintf("%d-%d", r.first, r.last)), 0
	}
}

func TestLog(t *testing.T) {
	moment := func(revision int64) string { return storefixture.Moment(revision).Format("2006-01-02T15:04:05Z") }
	for name, c := range map[string]struct {
		noLog            bool
		damage           harm
		from, to         string
		want, wantsError string
	}{
		"everything":                  {want: "2-64"},
		"between revisions":           {from: "5", to: "40", want: "6-40"},
		"up to a snapshot":            {from: "5", to: "20", want: "6-20"},
		"nothing":                     {from: "30", to: "30"},
		"between times":               {from: moment(12), to: moment(50), want: "13-50"},
		"between indexes":             {from: "index=14", to: "history=1/0@index=30", want: "6-21"},
		"backwards":                   {from: "40", to: "30", wantsError: "the start is after the end"},
		"after the end":               {to: "70", want: "2-64", wantsError: "use --to history=1/0@index=73"},
		"start after the end":         {from: "70", wantsError: "64"},
		"before the first snapshot":   {from: moment(-5), want: "2-64"},
		"a time in the pruned part":   {damage: remove(1, 2), from: moment(5), want: "21-64"},
		"pruned":                      {damage: remove(1, 2), want: "21-64"},
		"start in the pruned part":    {damage: remove(1, 2), from: "5", wantsError: "20"},
		"a gap":                       {damage: remove(2), want: "2-10 gap 21-64"},
		"a gap after the start":       {damage: remove(2), from: "5", want: "6-10", wantsError: "--to history=1/0@index=19 or --from history=1/0@20"},
		"a gap before the end":        {damage: remove(2), from: "5", to: "20", want: "6-10", wantsError: "between revisions 10 and 20"},
		"a gap that no snapshot ends": {damage: remove(6), wantsError: "--to index=55"},
		"a damaged snapshot":          {damage: damageSnapshot(0), want: "21-64"},
		"a damaged start":             {damage: damageSnapshot(1), from: "25", want: "26-64"},
		"no log":                      {noLog: true, wantsError: "no log is stored"},
		"no log after the start":      {noLog: true, from: "20", wantsError: "between revisions 20 and 34"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var from *Target
			if c.from != "" {
				from = new(at(t, "from", c.from))
			}
			var got runs
			_, err := fixture(t, !c.noLog, c.damage).Log(t.Context(), keytable.Key("k"), from, at(t, "to", c.to), &got)
			got.end()
			if listed := strings.Join(got.text, " "); listed != c.want || (err == nil) != (c.wantsError == "") || !strings.Contains(fmt.Sprint(err), c.wantsError) {
				t.Errorf("listed %q: %v\nwant %q: %s", listed, err, c.want, c.wantsError)
			}
		})
	}
}

// Damage that only reading finds ends the log there, and the error says how far it can be read.
func TestLogUpToDamage(t *testing.T) {
	r, got := fixture(t, true, damageSegment(5)), &runs{}
	_, err := r.Log(t.Context(), keytable.Range{}, nil, at(t, "to", ""), got)
	if err == nil || !strings.Contains(err.Error(), "--to history=1/0@index=46") {
		t.Error(err)
	}
}

func TestDiff(t *testing.T) {
	for _, c := range []struct {
		damage         harm
		from, to, want string
	}{
		{nil, "40", "50", "38 48"}, {nil, "50", "40", "48 38"}, {nil, "5", "", "3 62"}, {nil, "1", "2", " 0"}, {nil, "7", "7", ""},
		{nil, "2020-01-01T00:00:00Z", "9", " 7"},
		{remove(2), "5", "25", "3 23"}, {damageSnapshot(2), "40", "", "38 62"},
	} {
		got := ""
		_, err := fixture(t, true, c.damage).Diff(t.Context(), keytable.Range{}, at(t, "from", c.from), at(t, "to", c.to), func(p keyfile.Pair) error {
			got += fmt.Sprintf("%s %s", p.Old.GetValue(), p.New.GetValue())
			return nil
		})
		if err != nil || got != c.want {
			t.Errorf("from %s to %s: %q, want %q: %v", c.from, c.to, got, c.want, err)
		}
	}
}

func TestUsage(t *testing.T) {
	u, err := fixture(t, true, nil).Usage(t.Context(), keytable.Range{}, at(t, "at", "40"), 2)
	if want := []Share{{Keys: 1, Bytes: 3, Writes: 39, WrittenBytes: 39 + 10 + 2*29}}; err != nil || !slices.Equal(u.Shares, want) || u.WritesAfter != 1 {
		t.Errorf("%+v: %v", u, err)
	}
	for key, want := range map[string]string{"/registry/pods/a/b": "/registry/pods/", "a/b/c/d": "a/b/", "a/b": "a/", "/a": "/", "a": "", "a//b/": "a//"} {
		if got := prefixOf(key, 2); got != want {
			t.Errorf("%s is counted under %q", key, got)
		}
	}
}

func TestAPointInAGap(t *testing.T) {
	_, err := fixture(t, true, remove(2)).Get(t.Context(), keytable.Range{}, at(t, "at", "15"), nil)
	if text := fmt.Sprint(err); !strings.Contains(text, "index=19") || !strings.Contains(text, "20") {
		t.Error(err)
	}
}

// misrecord makes the last segment record other revisions than its entries lead to.
func misrecord(change func(*chain.Header)) harm {
	return func(t *testing.T, dir string, _ []string) {
		path := filepath.Join(dir, chain.Key(1, 1, 7))
		codec := chain.NewCodec(nil)
		object, _ := os.ReadFile(path)
		s, _, err := codec.Decode(t.Context(), object)
		if err == nil {
			change(&s.Header)
			object, _, err = codec.Encode(s)
		}
		if err = errors.Join(err, os.WriteFile(path, object, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// Revision 57 is the second of the last segment, and the reader must go on to its end.
func TestNothingUncheckedIsShown(t *testing.T) {
	for name, change := range map[string]func(*chain.Header){
		"the cluster made more revisions": func(h *chain.Header) { h.LastRevision++ },
		"the cluster made fewer":          func(h *chain.Header) { h.LastRevision, h.Ceiling = 63, chain.Bound{Index: h.Last, Revision: 63} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, all, point, shown, listed := fixture(t, true, misrecord(change)), keytable.Range{}, at(t, "at", "57"), 0, &runs{}
			_, get := r.Get(t.Context(), all, point, func(*mvccpb.KeyValue) error { shown++; return nil })
			_, diff := r.Diff(t.Context(), all, at(t, "from", "40"), point, func(keyfile.Pair) error { shown++; return nil })
			_, usage := r.Usage(t.Context(), all, point, 1)
			_, log := r.Log(t.Context(), all, new(at(t, "from", "34")), point, listed)
			for i, err := range []error{get, diff, usage, log} {
				if !errors.Is(err, replay.ErrDiverged) {
					t.Errorf("command %d: %v", i, err)
				}
			}
			if shown > 0 || listed.last != 46 {
				t.Errorf("showed %d keys, and the log up to revision %d", shown, listed.last)
			}
			const named = "history=1/0@46"
			_, err := r.Get(t.Context(), all, at(t, "at", named), func(*mvccpb.KeyValue) error { shown++; return nil })
			if !strings.HasSuffix(get.Error(), "can be read is "+named) || err != nil || shown == 0 {
				t.Errorf("%q is followed by %d keys at %s: %v", get, shown, named, err)
			}
		})
	}
}

func TestCheckTime(t *testing.T) {
	for _, log := range []bool{true, false} {
		r := fixture(t, log, nil)
		for revision, isKnown := range map[int64]bool{20: true, 25: log, 1000: true} { // snapshots have revisions 20 and 34
			err := r.CheckTime(t.Context(), Target{Cut: replay.Cut{Time: storefixture.Moment(revision)}, Flag: "until"})
			if (err == nil) != isKnown {
				t.Errorf("log %t, the time of revision %d: %v", log, revision, err)
			}
		}
	}
}

// TestStartBeforeABusySnapshot: a start before the store's means the oldest snapshot, with the writes
// that it got after its own time.
func TestStartBeforeABusySnapshot(t *testing.T) {
	r, from, to := readerOf(t, storefixture.WriteBusy(t)), at(t, "from", "2000-01-01T00:00:00Z"), at(t, "to", "12")
	if p, err := r.Point(t.Context(), from); err != nil || p.Revision != 3 {
		t.Errorf("the point is %+v: %v", p, err)
	}
	span, err := r.Diff(t.Context(), keytable.Range{}, from, to, func(keyfile.Pair) error { return nil })
	if err != nil || span.From.Revision != 3 || span.To.Revision != 12 {
		t.Errorf("the diff spans %+v: %v", span, err)
	}
	if span, err = r.Log(t.Context(), keytable.Range{}, &from, to, new(runs)); err != nil || span.From.Revision > 3 || span.To.Revision != 12 {
		t.Errorf("the log spans %+v: %v", span, err)
	}
}
