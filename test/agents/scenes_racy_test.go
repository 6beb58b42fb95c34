//go:build integration

package agents

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// The agents restart on a store whose create-if-absent is not atomic. The cluster serves, and after
// a total loss only an operator starts the next epoch.
func TestRacyStore(t *testing.T) {
	runScenes(t, []scene{
		{name: "the log is intact", epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.restartOnRacyStore(ms)
			fresh := w.replace(ms...)
			w.holdsBack(10*time.Second, "store_unconditional", fresh...)
			w.beginsByOrder(fresh, lost(ms...))
		}},
		{name: "a segment is overwritten", epochs: 2, excuses: []*limit{discarded}, play: func(w *world, ms []*machine) {
			w.restartOnRacyStore(ms)
			before := w.writeThrough(ms[0])
			w.awaitStored(before, w.store)
			w.overwriteSegment(ms)
			fresh := w.replace(ms...)
			w.holdsBack(10*time.Second, "store_rolled_back", fresh...)
			order := lost(ms...)
			order.backup = w.newestBackup(fresh[1])
			w.beginsByOrder(fresh, order)
			w.keeps(fresh[0], before)
		}},
	})
}

func isOutsideLog(key string) bool { return !strings.HasPrefix(key, clusterName+"/log/") }

// restartOnRacyStore leaves the creates of segments atomic. Members that start together all ship
// until they hear of each other, and would damage the log in some runs but not in others.
func (w *world) restartOnRacyStore(ms []*machine) {
	w.change("create-if-absent is not atomic, except for segments", func() { w.store.racy = isOutsideLog })
	w.powerOff(ms...)
	w.boot(ms...)
	w.showsCode(ms[0], "store_unconditional")
}

// overwriteSegment holds one member's upload until another has stored that segment and the next.
func (w *world) overwriteSegment(ms []*machine) {
	w.pass(5 * time.Second) // only one member ships by then
	var key string
	released := make(chan struct{})
	release := sync.OnceFunc(func() { close(released) })
	defer release()
	isFirstUpload := func(q request) bool {
		if key != "" || !q.changes || isOutsideLog(q.what) {
			return false
		}
		key, w.store.racy = q.what, isOutsideLog
		return true
	}
	w.change("the next upload of a segment is slow, and not atomic", func() {
		w.store.racy = func(string) bool { return true }
		for _, m := range ms {
			m.before = func(q request) {
				if locked(w, func() bool { return isFirstUpload(q) }) {
					<-released
				}
			}
		}
	})
	written := func() time.Time { return locked(w, func() time.Time { return w.store.objects[key].written }) }
	w.await(patience, "another member stores the segment", func() bool { return !written().IsZero() })
	w.awaitStored(w.writeThrough(ms[0]), w.store)
	first := written()
	release()
	w.await(patience, "the slow upload overwrites the segment", func() bool { return written().After(first) })
}

// beginsByOrder requires that the machine which takes the order begins epoch 2.
func (w *world) beginsByOrder(fresh []*machine, r recovery) {
	w.recovers(fresh[1], r)
	by := w.servesEpoch(fresh[0], 2).life.by
	w.expect(by == fresh[1], "%s to begin the epoch, not %s", fresh[1].label, by.label)
}
