//go:build integration

package agents

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/testutil/agedstore"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

// TestRequestsAtAnyAge compares an old cluster with one of an hour. Both have the same log after the newest snapshot.
func TestRequestsAtAnyAge(t *testing.T) {
	t.Parallel()
	const allowed = 20
	for _, layout := range []agedstore.Layout{agedstore.Packed, agedstore.Unpacked} {
		young := costsOf(t, agedstore.Past{Age: time.Hour, Layout: layout})
		for _, days := range []time.Duration{7, 70} {
			p := agedstore.Past{Age: days * agedstore.Day, Layout: layout}
			for i, old := range costsOf(t, p) {
				// A background job may get a few requests in just before the end, so the least of three runs counts.
				for run := 1; run < 3 && old.requests-young[i].requests > allowed; run++ {
					old.requests = min(old.requests, costsOf(t, p)[i].requests)
				}
				if more := old.requests - young[i].requests; more > allowed {
					t.Errorf("%s, %s: %d more requests than at one hour, want at most %d", p, old.what, more, allowed)
				}
			}
		}
	}
}

// fewMarkers is what a listing may pass. S3 returns as many objects with one request.
const fewMarkers = agedstore.Page

// TestNoListingPassesMarkers runs the operations of TestRequestsAtAnyAge on a versioned bucket with a
// million delete markers. A hint that is not current cannot be written either.
func TestNoListingPassesMarkers(t *testing.T) {
	t.Parallel()
	for _, hint := range []agedstore.Hint{agedstore.Current, agedstore.Stale, agedstore.Missing} {
		for _, signed := range []bool{false, true} {
			for _, c := range costsIn(t, setup{past: versionedWeek(hint), signed: signed}) {
				if c.markers > fewMarkers {
					t.Errorf("%s, signed %t, %s: a listing passed %d delete markers", versionedWeek(hint), signed, c.what, c.markers)
				}
			}
		}
	}
}

func versionedWeek(hint agedstore.Hint) agedstore.Past {
	return agedstore.Past{Age: 7 * agedstore.Day, Layout: agedstore.Packed, Pruned: 2 * agedstore.Day, Versioned: true, Hint: hint}
}

// cost has the requests to the store during one operation, also those of background jobs.
// A poll counts once, because how often it repeats depends on the order of timers.
type cost struct {
	what     string
	requests int
	markers  int // the most that one listing passed
}

func costsOf(t *testing.T, p agedstore.Past) []cost { return costsIn(t, setup{past: p}) }

func costsIn(t *testing.T, s setup) (costs []cost) {
	p := s.past
	s.size, s.idle = 1, true
	w := playIn(t, s, func(w *world) {
		m, began, polled, repeats := w.all()[0], time.Now(), map[string]bool{}, 0
		begin := func(before func(request)) {
			w.powerOff(m)
			w.pass(time.Second)
			w.store.requests.Reset()
			w.with(func() {
				began, polled, repeats, w.store.mostMarkers = time.Now(), map[string]bool{}, 0, 0
				m.before = func(q request) {
					before(q)
					w.with(func() {
						if polled[q.what] && !q.changes {
							repeats++
						}
						polled[q.what] = w.isPoll(q)
					})
				}
			})
		}
		end := func(what string) { // only its first call counts
			w.with(func() {
				if all := w.store.requests.Counts(); !slices.ContainsFunc(costs, func(c cost) bool { return c.what == what }) {
					costs = append(costs, cost{what, all.Total() - repeats, w.store.mostMarkers})
					t.Logf("%s, %s: %d requests in %s, and %d repeated polls: %v", p, what, all.Total()-repeats, time.Since(began), repeats, all)
				}
			})
		}

		begin(func(request) {})
		w.readLastMinute(m)
		end("data log")

		// The leader reads every manifest for its catalog. The older ones are held back and not
		// counted, which shows that neither the boot nor the shipper waits for them.
		manifests := w.snapshots()
		held, release := context.WithCancel(w.ctx)
		defer release()
		begin(func(q request) {
			switch {
			case startsEtcd(q):
				end("boot check")
			case q.data != nil && len(keysIn(q.what, q.data)) > 0:
				end("first write stored")
			case slices.Contains(manifests[:len(manifests)-1], q.what):
				<-held.Done()
			}
		})
		w.boot(m)
		x := w.writeThrough(m)
		w.awaitStored(x, w.store)
		release()

		begin(func(q request) {
			if startsEtcd(q) {
				end("recovery")
			}
		})
		w.reinstall(m)
		w.servesEpoch(m, 2)
		w.keeps(m, x)
	})
	if w.failure != nil || len(costs) != 4 {
		t.Fatalf("%s: %v after %d operations\n%s", p, w.failure, len(costs), w.trace)
	}
	return costs
}

// isPoll reports a read of the ledger, or of a segment that does not exist yet.
func (w *world) isPoll(q request) bool {
	if q.to != toStore || q.changes {
		return false
	}
	if !strings.HasSuffix(q.what, ".seg") {
		return strings.Contains(q.what, "/ledger/") && strings.HasSuffix(q.what, ".json")
	}
	_, err := w.store.past.ReadRange(w.ctx, q.what, 0, 0)
	return err != nil && w.store.objects[q.what].data == nil
}

func startsEtcd(q request) bool { return q.to == toEtcd && q.what == "start" }

// readLastMinute is `quorate data log --since 1m` on that machine.
func (w *world) readLastMinute(m *machine) {
	a := archive.New(must(objectstore.Open(bucketPath{&run{m: m}, w.store}, w.store.url(), clusterName)), clusterName, m.sealer(), nil)
	r := timeline.New(a, timeline.Options{Dir: w.root, Progress: func(string, int64, int64) {}, Warn: func(string) {}})
	var seen changeCount
	_, err := r.Log(w.ctx, keytable.Range{}, &timeline.Target{Cut: replay.Cut{Time: time.Now().Add(-time.Minute)}, Flag: "since"}, timeline.Target{Flag: "to"}, &seen)
	w.expect(err == nil && seen.gaps == 0 && 60 < seen.changes && seen.changes <= 122, "a minute of changes, not %+v: %v", seen, err)
}

// changeCount is a timeline.Listener.
type changeCount struct{ changes, gaps int }

func (c *changeCount) Change(keytable.Change) { c.changes++ }
func (c *changeCount) Gap(timeline.Gap) error { c.gaps++; return nil }

func (c *changeCount) Revision(cluster.Point, replay.Origin, int) func() error {
	return func() error { return nil }
}
