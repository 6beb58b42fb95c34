//go:build integration

package agents

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

// The former store answers again only when the epoch after the takeover has ended too.
func TestFormerStoreReturnsLate(t *testing.T) {
	scene{setup: setup{size: 1, twoStores: true}, epochs: 4, allows: ending(rewound, lostWithDisks), play: func(w *world, ms []*machine) {
		member, spare := ms[0], w.bootStandby(1)[0]
		w.awaitStored(w.writeThrough(member), w.second)
		w.setLink(w.second, link{fault: hangs}, member)
		w.awaitStored(w.writeThrough(member), w.store)
		w.destroy(member)
		w.setDown(w.store, true)
		w.pass(10 * time.Second)
		w.takesOver(spare)
		w.awaitStored(w.servesEpoch(spare, 2), w.second) // no earlier revision than the first snapshot's is stored
		x := w.writeThrough(spare)
		w.awaitStored(x, w.second)
		w.insists(func() error { return w.rewind(spare, x.revision) })
		w.servesEpoch(spare, 3)
		w.setDown(w.store, false)
		w.shows(spare, "the writes that only the former store holds", func(s control.Status) bool { return len(s.Losses) == 1 && s.Losses[0].InStore })

		w.insists(func() error { return w.acknowledge(spare) })
		w.awaitStored(w.writeThrough(spare), w.second)
		w.reinstall(spare)
		w.servesEpoch(spare, 4)
		w.pass(30 * time.Second)
		w.reportsNoLoss(spare)
	}}.run(t)
}

// An operator recovers while the copy is down. It holds writes that never reached the store.
func TestCopyAheadOfRecovery(t *testing.T) {
	scene{setup: setup{size: 1, twoStores: true}, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
		w.awaitStored(w.writeThrough(ms[0]), w.store)
		w.setLink(w.store, link{fault: hangs}, ms[0])
		w.awaitStored(w.writeThrough(ms[0]), w.second)
		w.setDown(w.second, true)
		fresh := w.replace(ms[0])[0]
		w.decides("copy_unanswered", fresh)
		w.recovers(fresh, lost(ms[0]))
		w.servesEpoch(fresh, 2)
		w.setDown(w.second, false)
		w.shows(fresh, "the writes that only the copy holds", func(s control.Status) bool { return len(s.Losses) == 1 && s.Losses[0].InStore })
	}}.run(t)
}

// A rewind ends the epoch while swap-stores is still copying the ledger.
func TestSwapDuringRewind(t *testing.T) {
	scene{setup: twoStores, epochs: 2, allows: ending(rewound), play: func(w *world, _ []*machine) {
		ms := w.byLead(w.production)
		w.awaitStored(w.writeThrough(ms[0]), w.second)
		x := w.writeThrough(ms[0])
		w.pass(5 * time.Second)
		copying, rewound := make(chan struct{}), make(chan struct{})
		var held atomic.Bool
		w.with(func() {
			ms[1].before = func(q request) {
				if q.changes && strings.HasSuffix(q.what, "/checkpoint.json") && !held.Swap(true) {
					close(copying)
					<-rewound
				}
			}
		})
		swapped := make(chan error, 1)
		w.work.Go(func() { swapped <- w.swapStores(ms[1]) })
		w.await(patience, "the swap copies the ledger", func() bool { return isClosed(copying) })
		w.work.Go(func() { _ = w.rewind(ms[0], x.revision) }) // it is in the trace
		w.await(patience, "the next epoch", func() bool { return w.epochs() == 2 })
		close(rewound)
		w.expect(<-swapped != nil, "the swap to be refused")
		w.servesEpoch(ms[0], 2)
		w.becomesWhole()
		w.swapsStores(ms)
	}}.run(t)
}
