package timeline

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

const fixtureSegments = 7

// counted records which segments are read.
type counted struct {
	chain.Objects
	mu   sync.Mutex
	read []uint64
}

func (c *counted) Source() chain.Objects { return c.Objects }

func (c *counted) Read(ctx context.Context, key string) ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for n := uint64(1); n <= fixtureSegments; n++ {
		if key == chain.Key(1, 1, n) {
			c.read = append(c.read, n)
		}
	}
	return c.Objects.Read(ctx, key)
}

// segmentsRead returns the segments that use decodes, with repeats. A Reader remembers headers,
// so they are all read first.
func segmentsRead(t *testing.T, use func(*Reader) error) string {
	r := fixture(t, true, nil)
	for n := uint64(1); n <= fixtureSegments; n++ {
		if _, _, err := r.source.Log.Header(t.Context(), 1, 1, n); err != nil {
			t.Fatal(err)
		}
	}
	c := &counted{Objects: r.source.Log.Objects}
	r.source.Log.Objects, r.archive.Log.Objects = c, c
	if err := use(r); err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprint(slices.Sorted(slices.Values(c.read)))
}

// A state is checked by the segment after its own, so that one is read too.
func TestEachSegmentIsReadOnce(t *testing.T) {
	log := func(from, to string) func(*Reader) error {
		return func(r *Reader) error {
			_, err := r.Log(t.Context(), keytable.Range{}, new(at(t, "from", from)), at(t, "to", to), &runs{})
			return err
		}
	}
	diff := func(from, to, values string) func(*Reader) error {
		return func(r *Reader) error {
			got := ""
			span, err := r.Diff(t.Context(), keytable.Range{}, at(t, "from", from), at(t, "to", to), func(p keyfile.Pair) error {
				got += fmt.Sprintf("%s to %s", p.Old.GetValue(), p.New.GetValue())
				return nil
			})
			if err == nil && (got != values || fmt.Sprint(span.From.Revision) != from) {
				err = fmt.Errorf("from revision %d, the values are %q, want %q", span.From.Revision, got, values)
			}
			return err
		}
	}
	undelete := func(r *Reader) error {
		defer r.KeepLog().Close()
		point, err := r.Point(t.Context(), at(t, "at", "50"))
		if err != nil {
			return err
		}
		periods := r.Periods()
		if _, err := periods.Start(t.Context(), 0); err != nil {
			return err
		}
		if _, _, err := periods.Read(t.Context(), 0, time.Time{}, func(keytable.Change, func() cluster.Point) {}); err != nil {
			return err
		}
		return r.States(t.Context(), []cluster.Point{point}, func(int, *keytable.Table) error { return nil })
	}
	for name, c := range map[string]struct {
		use  func(*Reader) error
		want string
	}{
		"log after the newest snapshot": {log("50", "60"), "[4 5 6 7]"},
		"log across a snapshot":         {log("22", "40"), "[3 4 5 6]"},
		"log before later snapshots":    {log("5", "12"), "[1 2 3]"},
		"diff after one snapshot":       {diff("40", "60", "38 to 58"), "[4 5 6 7]"},
		"diff backward":                 {diff("60", "40", "58 to 38"), "[4 5 6 7]"},
		"diff far apart":                {diff("5", "60", "3 to 58"), "[1 2 4 5 6 7]"},
		"undelete's three passes":       {undelete, "[4 5 6 7]"},
	} {
		if got := segmentsRead(t, c.use); got != c.want {
			t.Errorf("%s: read the segments %s, want %s", name, got, c.want)
		}
	}
}

func TestLookup(t *testing.T) {
	var got []string
	read := segmentsRead(t, func(r *Reader) error {
		periods := r.Periods()
		for i := range 3 {
			if _, err := periods.Start(t.Context(), i); err != nil {
				return err
			}
			at, found, err := periods.Lookup(t.Context(), i, func(key []byte) bool { return string(key) == "k" })
			if err != nil {
				return err
			}
			got = append(got, fmt.Sprint(at.Revision))
			for _, kv := range found {
				got = append(got, "k="+string(kv.Value))
			}
		}
		return nil
	})
	if fmt.Sprint(got) != "[34 k=32 20 k=18 1]" || read != "[]" {
		t.Errorf("found %s, and read the segments %s", got, read)
	}
}
