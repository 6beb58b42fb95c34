package agents

import (
	"context"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

// startCopies sends what `quorate recover --lost` sends for copied disks that wait for the store.
func (w *world) startCopies(m *machine, all []*machine) error {
	return w.command(m, lost(all...).String(), func(ctx context.Context, c *control.Client) error {
		q := lost(all...).request()
		q.StartCopies = true
		_, err := c.Recover(ctx, q)
		return err
	})
}

func (w *world) movesWithoutStore(ms []*machine) {
	w.movesAndWaits(ms, func() { w.setDown(w.store, true) })
}

func (w *world) movesBesideReadOnlyStore(ms []*machine) {
	w.movesAndWaits(ms, func() { w.setLink(w.store, link{fault: readOnly}, ms...) })
}

func (w *world) movesAndWaits(ms []*machine, breakStore func()) {
	w.powerOff(ms...)
	w.asFiles(ms...)
	breakStore()
	w.boot(ms...)
	for _, m := range ms {
		w.decides("departure_ledger_unread", m)
	}
	w.holdsBack(10*time.Second, "departure_ledger_unread", ms...)
}

func TestMovedWithoutStore(t *testing.T) {
	twice := func(w *world, ms []*machine) {
		for range 2 { // the first order does not cover the second copy
			w.movesWithoutStore(ms)
			w.insists(func() error { return w.startCopies(ms[len(ms)-1], ms) })
			for _, m := range ms {
				w.writeThrough(m)
			}
			w.pass(3 * time.Second)
		}
		w.isRefused("has quorum", func() error { return w.startCopies(ms[0], ms) })
	}
	runScenes(t, []scene{
		{name: "three members", epochs: 1, allows: moved, play: twice},
		{name: "discovery is down too", epochs: 1, allows: moved, play: func(w *world, ms []*machine) {
			w.cutDiscovery(fails, ms...)
			twice(w, ms)
		}},
		{name: "the store takes no writes", epochs: 1, allows: moved, play: func(w *world, ms []*machine) {
			w.movesBesideReadOnlyStore(ms)
			w.insists(func() error { return w.startCopies(ms[0], ms) })
			for _, m := range ms {
				w.writeThrough(m)
			}
		}},
		{name: "it takes writes again", epochs: 1, allows: moved, play: func(w *world, ms []*machine) {
			w.movesBesideReadOnlyStore(ms)
			w.setLink(w.store, link{}, ms...)
			w.decides("departure_pending", ms[0])
			w.isRefused("no copied disks are waiting", func() error { return w.startCopies(ms[0], ms) })
			w.writeThrough(ms[0])
		}},
		{name: "one member and a second store", setup: setup{size: 1, twoStores: true}, epochs: 1, allows: moved, play: twice},
	})
}
