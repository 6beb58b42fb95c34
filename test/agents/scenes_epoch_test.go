//go:build integration

package agents

import (
	"testing"
	"time"
)

// TestEpochs has the known ways to start a second cluster, stop a good one or lose writes.
// Those that still fail are listed in known_test.go.
func TestEpochs(t *testing.T) {
	runScenes(t, []scene{
		{name: "standby takes over", setup: twoStores, epochs: 1, play: func(w *world, ms []*machine) {
			w.bootStandby(3)
			w.pass(15 * time.Second)
			w.isolate(ms...) // the site loses its uplink, and serves its own clients
			w.cutStores(hangs, ms...)
			w.pass(time.Minute)
		}},
		{name: "late mount", setup: setup{static: true, foundingWait: 30 * time.Second}, epochs: 1, play: func(w *world, ms []*machine) {
			w.cutStores(fails, ms...)
			w.pass(3 * time.Second)
			w.powerOff(ms...)
			w.cutStores(works, ms...)
			w.unmount(ms...)
			w.boot(ms...)
			w.pass(15 * time.Second)
			w.cutStores(fails, ms...) // whatever serves now has writes that are not stored
			w.pass(3 * time.Second)
			w.mount(ms...)
		}},
		{name: "namespace restored", epochs: 1, play: func(w *world, ms []*machine) {
			backup := w.image(ms...)
			w.pass(5 * time.Second)
			w.bootDuplicates(backup)
			w.pass(time.Minute)
		}},
		{name: "site restored", setup: twoStores, play: func(w *world, ms []*machine) {
			w.powerOff(ms...)
			disks, store := w.image(ms...), w.copyOf(w.store)
			w.boot(ms...)
			w.writeThrough(ms[0])
			w.pass(7 * time.Second)
			w.awaitStored(w.writeThrough(ms[0]), w.second)
			w.powerOff(ms...)
			w.revert(disks, ms...)
			w.restore(w.store, store)
			w.boot(ms...)
		}},
		{name: "slow store", setup: setup{idle: true, foundingWait: 30 * time.Second}, epochs: 1, play: func(w *world, ms []*machine) {
			w.setLink(w.store, link{latency: 3 * time.Second}, ms[:2]...)
			w.isolate(ms[2])
			w.pass(30 * time.Second)
			w.strand(ms[2], terminated)
			w.pass(time.Minute)
		}},
		{name: "veto in the second store", setup: setup{twoStores: true, idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.vetoWhileStarting(ms, w.second)
		}},
		{name: "recover after veto", setup: setup{idle: true, foundingWait: 30 * time.Second}, epochs: 1, play: func(w *world, ms []*machine) {
			w.isolate(ms...)
			d := w.bootDrill(w.store, nil)
			w.pass(31 * time.Second)
			w.setLink(w.store, link{latency: 3 * time.Second}, ms...)
			w.pass(4 * time.Second)
			_ = w.recover(d, lost(ms...)) // it may be refused
			w.pass(time.Minute)
		}},
		{name: "wrong store", play: func(w *world, ms []*machine) {
			staging := w.bootUnrelated(true)
			w.isolate(staging)
			w.reconfigure(func(c *config) { c.store = staging.store }, ms...)
			w.pass(15 * time.Second)
		}},
		{name: "drill shares the copy", setup: twoStores, play: func(w *world, ms []*machine) {
			d := w.bootDrill(w.duplicateStore(), w.second)
			w.isolate(d)
			w.recovers(d, lost(ms...).overriding())
			w.pass(45 * time.Second)
		}},
		{name: "overtaken after swap", setup: twoStores, epochs: 2, play: func(w *world, ms []*machine) {
			w.swapsStores(ms)
			w.swapsStores(ms)
			w.pass(2 * time.Second)
			w.destroy(ms...)
			w.setDown(w.store, true)
			spares := w.bootStandby(3)
			w.pass(18 * time.Second)
			w.insists(func() error {
				if w.recover(spares[0], recovery{fromCopy: true}) == nil {
					return nil
				}
				return w.recover(spares[0], lost(ms...))
			})
			w.servesEpoch(spares[0], 2)
			w.pass(20 * time.Second)
			w.setDown(w.store, false)
			w.pass(time.Minute)
		}},
		{name: "veto outlives its cluster", setup: setup{size: 1}, epochs: 2, play: func(w *world, ms []*machine) {
			w.isolate(ms...)
			spare := w.bootStandby(1)[0]
			w.decides("recovery_vetoed", spare)
			w.destroy(ms...)
		}},
	})
}
