package agents

import (
	"maps"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestLastChecks has one scene for each check in Agent.beginEpoch. In each, something reaches a
// store after the agent has decided to begin an epoch.
func TestLastChecks(t *testing.T) {
	runScenes(t, []scene{
		{name: "the log has grown", setup: setup{size: 1}, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			before := w.copyOf(w.store)
			last := w.writeThrough(ms[0])
			w.awaitStored(last, w.store)
			w.powerOff(ms...)
			arrive := w.holdBack(before, "/log/")
			fresh := w.replace(ms...)
			w.beforeStart(arrive, fresh...)
			w.servesEpoch(fresh[0], 2)
			w.keeps(fresh[0], last)
		}},
		{name: "the member list has changed", epochs: 2, play: func(w *world, ms []*machine) {
			before := w.copyOf(w.store)
			joined := w.replace(ms[2])[0]
			w.writeThrough(joined)
			w.becomesWhole()
			w.pass(2 * time.Second)
			w.cutStores(fails, w.all()...)
			last := w.writeThrough(joined)
			w.powerOff(w.all()...)
			arrive := w.holdBack(before, "/checkpoint.json")
			fresh := w.replace(ms[:2]...)
			w.beforeStart(arrive, fresh...)
			w.holdsBack(5*time.Second, "member_may_be_newer", fresh...)
			w.calm()
			w.servesEpoch(joined, 2)
			w.keeps(joined, last)
		}},
		{name: "the copy has taken over", setup: setup{size: 1, twoStores: true}, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.destroy(ms...)
			spare := w.bootStandby(1)[0]
			w.setLink(w.store, link{fault: hangs}, spare)
			ordered, decided := make(chan struct{}), make(chan struct{})
			hold := sync.OnceFunc(func() {
				close(ordered)
				select {
				case <-decided:
				case <-w.ctx.Done():
				}
			})
			w.with(func() {
				spare.before = func(q request) {
					if q.changes && strings.HasSuffix(q.what, "/takeover.json") {
						hold()
					}
				}
			})
			w.pass(15 * time.Second)
			w.work.Go(func() { _ = w.recover(spare, recovery{fromCopy: true}) })
			w.await(patience, "the takeover's last write", func() bool { return isClosed(ordered) })
			fresh := w.add(w.production)
			w.isolate(fresh)
			w.beforeStart(func() { close(decided); time.Sleep(2 * baseLatency) }, fresh)
			w.boot(fresh)
			w.await(patience, "the next epoch", func() bool { return w.epochs() > 1 })
			w.expect(locked(w, func() bool { return w.beginnings[1].stores[0] == w.second }), "it to begin in the store that has taken over")
		}},
		{name: "a member has vetoed", setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) { w.vetoWhileStarting(ms, w.store) }},
	})
}

// holdBack gives the store's objects of one kind their earlier state. It returns a function that
// lets the later writes arrive.
func (w *world) holdBack(earlier contents, kind string) (arrive func()) {
	late := w.copyOf(w.store)
	maps.DeleteFunc(late, func(key string, _ object) bool { return !strings.Contains(key, kind) })
	w.change("the last writes to "+kind+" are still under way", func() {
		for key := range late {
			if delete(w.store.objects, key); earlier[key].data != nil {
				w.store.objects[key] = earlier[key]
			}
		}
	})
	return func() { w.change("they arrive", func() { maps.Copy(w.store.objects, late) }) }
}

// vetoWhileStarting lets a quorum reach one store again while a claimant writes its decision to the journal.
func (w *world) vetoWhileStarting(ms []*machine, through *bucket) {
	members, claimant := ms[:2], ms[2]
	w.pass(5 * time.Second) // the stored log stops growing
	w.cutStores(fails, members...)
	decided := make(chan struct{})
	w.beforeStart(func() {
		w.setLink(through, link{}, members...)
		time.Sleep(reactWithin + 500*time.Millisecond)
		close(decided)
	}, claimant)
	w.strand(claimant, terminated)
	w.await(patience, "the claimant decides to begin", func() bool { return isClosed(decided) })
	w.pass(5 * time.Second)
}
