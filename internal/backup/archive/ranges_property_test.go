package archive

import (
	"cmp"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
)

var worlds = flag.Uint64("worlds", 32, "how many random stores TestEveryShownPointRestores tries")

// TestEveryShownPointRestores restores the bounds of each range, and the points around each
// snapshot and segment in it. The first store has real databases, and a sample of its points is built.
func TestEveryShownPointRestores(t *testing.T) {
	t.Parallel()
	for seed := range *worlds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, long := newWorld(t, seed), 0
			if w.real = seed == 0; seed%20 == 1 {
				long = 1400
			}
			w.live(long)
			w.decay()
			found, err := w.Ranges(t.Context(), RangeOptions{})
			must(t, cmp.Or(err, found.Unread))
			for _, r := range found.All() {
				for i, at := range w.pointsOf(r) {
					if err := w.restore(r, at, w.real && (i < 4 || i%16 == 0)); err != nil {
						t.Fatalf("--at %s of %s: %v\n%s", at, r, err, strings.Join(w.story, "\n"))
					}
				}
			}
		})
	}
}

// pointsOf returns values of --at, the bounds first.
func (w *world) pointsOf(r cluster.Range) (all []string) {
	add := func(at time.Time, revision int64) {
		if text := at.Format(time.RFC3339Nano); !at.Before(r.From) && !at.After(r.To) && !slices.Contains(all, text) {
			all = append(all, text)
		}
		if text := fmt.Sprint(revision); revision >= max(1, r.FirstRevision) && revision <= r.LastRevision && !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	add(r.From, r.FirstRevision)
	add(r.To, r.LastRevision)
	add(r.Rounded().From, 0)
	add(r.Rounded().To, 0)
	around := func(at time.Time, revision int64) {
		for _, d := range []int64{-1, 0, 1} {
			add(at.Add(time.Duration(d)), revision+d)
		}
	}
	for _, b := range w.snapshots {
		around(b.At, b.Revision)
	}
	for _, h := range w.segments {
		if len(w.segments) < 100 || w.rand.IntN(len(w.segments)) < 4 {
			around(h.To, h.LastRevision)
		}
	}
	return all
}

// restore does what `quorate restore` does.
func (w *world) restore(r cluster.Range, at string, really bool) error {
	cut, err := replay.ParseCut(r.AtPrefix() + at)
	must(w.t, err)
	build := w.pretend
	if really {
		build = func(p replay.Plan) (replay.Result, error) {
			return replay.Build(w.t.Context(), w.Source(), p, nil, backup.Target{DataDir: filepath.Join(w.t.TempDir(), "data"),
				Name: "a", PeerURL: "http://localhost:2380", InitialCluster: "a=http://localhost:2380", Token: "test"})
		}
	}
	var result replay.Result
	p, err := w.Restore(w.t.Context(), Target{Cut: cut}, func(p replay.Plan) (err error) {
		result, err = build(p)
		return cmp.Or(err, Incomplete(result))
	})
	if err == nil && (p.Base.Epoch != r.Epoch || p.Base.History != r.History || cut.Revision > 0 && result.Revision != cut.Revision) {
		err = fmt.Errorf("restored revision %d from %s", result.Revision, p.Base.Key)
	}
	return err
}

// pretend is replay.Build without a database. It reads the log, and refuses where Build would.
func (w *world) pretend(p replay.Plan) (replay.Result, error) {
	ctx, holds := w.t.Context(), w.holds[p.Base.Key]
	r := replay.Result{Plan: p, Revision: w.revision(p.Base.Epoch, max(holds, p.End()))}
	tooNew := p.Cut.Revision > 0 && w.revision(p.Base.Epoch, holds) > p.Cut.Revision
	if !p.Cut.Time.IsZero() && holds > p.End() {
		tooNew = slices.ContainsFunc(w.segments, func(h chain.Header) bool {
			if h.Epoch != p.Base.Epoch || cluster.HistoryOf(h.Chain) != p.Base.History || h.First > p.End()+1 || h.Last <= p.End() || !h.To.After(p.Cut.Time) {
				return false
			}
			_, _, err := w.Log.Header(ctx, h.Epoch, h.Chain, h.Number)
			return err == nil
		})
	}
	if tooNew {
		return r, fmt.Errorf("%w: %s is newer than the restore point", backup.ErrDamaged, p.Base.Key)
	}
	if p.Segments > 0 {
		for _, err := range w.Log.Walk(ctx, p.From, p.Last.Number) {
			if err != nil {
				return r, err
			}
		}
	}
	if max(p.Quiet, p.Cut.Revision) > r.Revision {
		return r, fmt.Errorf("the log after %s ends at revision %d", p.Base.Key, r.Revision)
	}
	r.Revision = cmp.Or(p.Cut.Revision, r.Revision)
	return r, nil
}
