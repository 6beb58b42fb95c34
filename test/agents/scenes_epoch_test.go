//go:build integration

package agents

import (
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
)

// TestEpochs has the known ways to start a second cluster, stop a good one or lose writes.
func TestEpochs(t *testing.T) {
	runScenes(t, []scene{
		{name: "standby takes over", setup: twoStores, epochs: 1, play: func(w *world, ms []*machine) {
			spares := w.bootStandby(3)
			w.pass(15 * time.Second)
			w.isolate(ms...) // the site loses its uplink, and serves its own clients
			w.cutStores(hangs, ms...)
			w.holdsBack(20*time.Second, "members_unlisted", spares...)
			w.powerOff(spares...)
			w.wipe(spares[0]) // it learns from the others
			w.boot(spares...)
			w.holdsBack(20*time.Second, "members_unlisted", spares[0])
		}},
		{name: "new machines restore a silent store", epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.destroy(ms...)
			w.servesEpoch(w.bootStandby(3)[0], 2)
		}},
		{name: "a group with another CA waits through the night", setup: setup{othersCA: "staging"}, epochs: 1, play: nightOff},
		{name: "so does one without TLS", setup: setup{ca: noTLS, othersCA: noTLS}, epochs: 1, play: nightOff},
		{name: "so does one in another namespace", setup: setup{namespaced: true}, epochs: 1, play: nightOff},
		{name: "a group with a new CA follows status after a total loss", setup: setup{othersCA: "new"}, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.destroy(ms...)
			fresh := w.bootStandby(3)
			w.holdsBack(25*time.Second, "members_of_other_group", fresh...)
			w.expect(w.followStatus(), "status to name a command")
			w.servesEpoch(fresh[0], 2)
		}},
		{name: "without TLS, a list that says terminated is enough", setup: setup{ca: noTLS}, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.servesEpoch(w.replace(ms...)[0], 2)
		}},
		{name: "only the platform shortens the wait", setup: setup{onEC2: true, foundingWait: 5 * time.Minute}, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			fresh := w.replace(ms...)
			w.await(6*time.Second, "the next epoch", func() bool { return w.epochs() == 2 })
			w.servesEpoch(fresh[0], 2)
		}},
		{name: "a list that says terminated does not", setup: setup{size: 1, foundingWait: 30 * time.Second}, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.replace(ms...)
			w.pass(30 * time.Second)
			w.expect(w.epochs() == 1, "no epoch before the wait is over")
			w.await(2*time.Second, "the next epoch", func() bool { return w.epochs() == 2 })
		}},
		{name: "an operator who comes later does not wait", setup: setup{foundingWait: 30 * time.Second}, epochs: 2, allows: ending(), play: func(w *world, ms []*machine) {
			w.powerOff(ms[1:]...)
			w.pass(40 * time.Second)
			w.recovers(ms[0], lost(ms[1:]...))
			w.await(3*time.Second, "the next epoch", func() bool { return w.epochs() == 2 })
		}},
		{name: "a veto voids the authorization", setup: setup{idle: true, foundingWait: 30 * time.Second}, epochs: 1, play: func(w *world, ms []*machine) {
			w.cutStores(fails, ms[:2]...)
			w.isolate(ms[2])
			w.recovers(ms[2], lost(ms[:2]...))
			w.cutStores(works, ms[0])
			w.pass(5 * time.Second)
			w.cutStores(fails, ms[0])
			w.holdsBack(time.Minute, "recovery_vetoed", ms[2])
		}},
		{name: "one volume comes late", epochs: 1, play: func(w *world, ms []*machine) {
			late := ms[2:]
			w.pass(5 * time.Second)
			member := locked(w, func() types.ID { return late[0].etcd.id })
			w.powerOff(late...)
			w.unmount(late...)
			w.boot(late...)
			w.holdsBack(deadAfter+10*time.Second, "disk_unread", late...)
			w.mount(late...)
			w.writeThrough(late[0])
			w.expect(locked(w, func() bool { return late[0].etcd.id == member }), "the same member to return")
		}},
		{name: "files of an idle cluster are restored elsewhere", setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.pass(5 * time.Second)
			copies := w.bootDuplicates(w.image(ms...), true)
			w.decides("recovery_vetoed", copies...)
			w.pass(5 * time.Second)
			w.powerOff(ms...)
			w.holdsBack(20*time.Second, "recovery_vetoed", copies...)
			w.expect(w.write(copies[0]) == nil, "the copies to stay stopped")
		}},
		{name: "vetoed disks are all that is left", epochs: 3, allows: ending(lostWithDisks, discarded), play: func(w *world, ms []*machine) {
			old := w.image(ms...)
			w.pass(5 * time.Second)
			copies := w.bootDuplicates(old, false)
			w.decides("recovery_vetoed", copies...)
			last := w.writeThrough(ms[0])
			w.awaitStored(last, w.store)
			w.powerOff(ms...)
			w.await(patience, "the command in the status works", w.followStatus)
			w.servesEpoch(copies[0], 2)
			w.keeps(copies[0], last)
			w.awaitStored(w.writeThrough(copies[0]), w.store) // the originals restore it when the copies are gone
		}},
		{name: "late mount", setup: setup{static: true, foundingWait: 30 * time.Second}, epochs: 1, play: func(w *world, ms []*machine) {
			w.cutStores(fails, ms...)
			w.pass(3 * time.Second)
			w.powerOff(ms...)
			w.cutStores(works, ms...)
			w.unmount(ms...)
			w.boot(ms...)
			w.holdsBack(45*time.Second, "disk_unread", ms...)
			w.cutStores(fails, ms...)
			w.pass(3 * time.Second)
			w.mount(ms...)
		}},
		{name: "namespace restored", epochs: 1, play: func(w *world, ms []*machine) {
			backup := w.image(ms...)
			w.pass(5 * time.Second)
			w.holdsBack(30*time.Second, "recovery_vetoed", w.bootDuplicates(backup, false)...)
		}},
		{name: "site restored", setup: twoStores, allows: diverging(lostWithDisks), play: func(w *world, ms []*machine) {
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
			w.showsLoss(ms[0])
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
		{name: "wrong store", allows: []*limit{wrongStore}, play: func(w *world, ms []*machine) {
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
			w.servesEpoch(ms[0], 1)
		}},
		{name: "overtaken after swap", setup: twoStores, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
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
		{name: "veto outlives its cluster", setup: setup{size: 1}, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.isolate(ms...)
			spare := w.bootStandby(1)[0]
			w.decides("recovery_vetoed", spare)
			w.destroy(ms...)
		}},
	})
}

// nightOff starts a second group on the store while production is switched off.
func nightOff(w *world, ms []*machine) {
	last := w.writeThrough(ms[0])
	w.powerOff(ms...)
	second := w.bootStandby(3)
	w.holdsBack(40*time.Second, "members_of_other_group", second...)
	w.isolate(second...)
	w.boot(ms...)
	w.servesEpoch(ms[0], 1)
	w.keeps(ms[0], last)
}
