package agents

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

var twoStores = setup{twoStores: true}

// TestRegions plays lost regions, takeovers and swaps of the stores. Production and the store
// are in the first region, and a standby group and the copy in the second.
func TestRegions(t *testing.T) {
	runScenes(t, []scene{
		{name: "two of five survive, and the stores are swapped back", setup: setup{size: 5, twoStores: true}, epochs: 2, allows: ending(), play: func(w *world, ms []*machine) {
			w.setDown(w.store, true)
			w.powerOff(ms[:3]...)
			w.takesOver(ms[3])
			w.expect(w.servesEpoch(ms[3], 2).life.Seed.Kind == "survivor", "a restore from a survivor")
			w.calm()
			w.becomesWhole()
			w.swapsStores(ms)
			w.shows(ms[0], "the first store", func(s control.Status) bool { return s.Stores.Store == "mem://store" })
		}},
		{name: "standbys wait for the operator", setup: twoStores, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.setDown(w.store, true)
			w.destroy(ms...)
			onCopy := w.bootGroup(group{config: config{size: 3, store: w.second, foundingWait: w.production.foundingWait}, prefix: "d", role: drill}, 3)
			w.mislead(onCopy, terminated, ms...)
			w.holdsBack(10*time.Second, "ledger_is_copy", onCopy...)
			w.destroy(onCopy...)
			spares := w.bootStandby(3)
			w.mislead(spares, terminated, ms...)
			w.pass(25 * time.Second)
			w.expect(w.epochs() == 1, "no takeover without an operator")
			w.takesOver(spares[0])
			w.expect(w.servesEpoch(spares[0], 2).life.Seed.Kind == "backup", "a restore from a backup")
		}},
		{name: "a region returns with nothing", setup: twoStores, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.powerOff(ms...)
			w.wipe(ms...)
			w.restore(w.store, nil)
			w.boot(ms...)
			w.holdsBack(15*time.Second, "copy_has_cluster", ms...)
		}},
		{name: "a quorum vetoes through the copy alone", setup: twoStores, epochs: 1, play: func(w *world, ms []*machine) {
			spares := w.strandStandby(ms)
			w.holdsBack(15*time.Second, "recovery_vetoed", spares...)
			w.setDown(w.store, true)
			w.isRefused("vetoed", func() error { return w.recover(spares[0], recovery{fromCopy: true}) })
			w.expect(locked(w, func() bool { return len(w.takeovers) == 0 }), "no takeover")
		}},
		{name: "the last writes are only in the copy", setup: twoStores, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			spares := w.strandStandby(ms)
			w.pass(5 * time.Second)
			last := w.writeThrough(ms[0])
			w.awaitStored(last, w.second)
			w.destroy(ms...)
			w.recovers(spares[0], lost(ms...)) // the veto stands
			w.servesEpoch(spares[0], 2)
			w.keeps(spares[0], last)
		}},
		{name: "an automatic recovery restores what only the copy holds", setup: twoStores, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.setLink(w.store, link{fault: fails}, ms...)
			w.pass(5 * time.Second)
			last := w.writeThrough(ms[0])
			w.awaitStored(last, w.second)
			w.destroy(ms...)
			spares := w.bootStandby(3)
			w.mislead(spares, terminated, ms...)
			w.servesEpoch(spares[0], 2)
			w.keeps(spares[0], last)
		}},
		{name: "the old region hears nothing of a takeover", setup: twoStores, epochs: 2, excuses: []*limit{declaredLost}, allows: ending(lostWithDisks), play: func(w *world, ms []*machine) {
			spares := w.partRegions(ms)
			w.takesOver(spares[0])
			w.servesEpoch(spares[0], 2)
			w.servesEpoch(ms[0], 1)
			w.reinstall(ms...)
			w.holdsBack(15*time.Second, "copy_unanswered", ms...)
		}},
		{name: "an overtaken epoch reaches only a newer agent", setup: twoStores, epochs: 3, allows: ending(leftBehind), play: func(w *world, ms []*machine) {
			spares := w.twoSecondEpochs(ms)
			w.reconnect(append(ms, spares...)...)
			w.decides("epoch_overtaken", ms[0])
		}},
		{name: "an overtaken epoch reaches only the copy", setup: twoStores, epochs: 3, allows: ending(leftBehind), play: func(w *world, ms []*machine) {
			w.twoSecondEpochs(ms)
			w.cutStores(works, ms...)
			w.decides("epoch_overtaken", ms[0])
		}},
		{name: "overtaken data returns an epoch later", setup: twoStores, epochs: 4, allows: ending(leftBehind, vagueLoss), play: func(w *world, ms []*machine) {
			spares := w.twoSecondEpochs(ms)
			w.powerOff(ms...)
			w.pass(40 * time.Second) // the new log grows longer than the overtaken one
			w.loseTwoAndRecover(spares)
			w.servesEpoch(spares[0], 3)
			w.calm()
			w.showsLoss(spares[0])
		}},
		{name: "an operator recovers in the former store", setup: setup{size: 5, twoStores: true}, epochs: 2, allows: ending(leftBehind, lostWithDisks), play: func(w *world, ms []*machine) {
			majority, minority := ms[:3], ms[3:]
			w.isolate(minority...)
			w.setLink(w.second, link{fault: hangs}, minority...)
			w.setLink(w.store, link{fault: hangs}, majority...)
			w.pass(10 * time.Second)
			w.swapsStores(majority)
			w.recovers(minority[0], lost(majority...))
			w.await(patience, "an epoch in the former store", func() bool { return w.epochs() == 2 })
			w.pass(10 * time.Second)
			w.calm()
			w.decides("epoch_overtaken", minority...)
			w.pass(5 * time.Second)
			w.powerOff(minority...) // the manual's remedy
			w.restore(w.store, nil)
			w.reinstall(minority...)
		}},
	})
}

// strandStandby leaves the members only the copy, and tells a standby group that they are terminated.
func (w *world) strandStandby(members []*machine) []*machine {
	w.isolate(members...)
	w.setLink(w.store, link{fault: fails}, members...)
	spares := w.bootStandby(3)
	w.mislead(spares, terminated, members...)
	return spares
}

// partRegions leaves the members the store, and a new standby group the copy.
func (w *world) partRegions(members []*machine) []*machine {
	w.isolate(members...)
	w.setLink(w.second, link{fault: hangs}, members...)
	spares := w.bootStandby(3)
	w.setLink(w.store, link{fault: hangs}, spares...)
	return spares
}

func (w *world) loseTwoAndRecover(ms []*machine) {
	before := w.epochs()
	w.reinstall(ms[1:]...)
	w.await(patience, "a recovery", func() bool {
		if w.epochs() == before && w.recover(ms[0], lost(ms[1:]...)) != nil {
			w.pass(2 * time.Second)
			return false
		}
		return w.until(patience, func() bool { return w.epochs() > before })
	})
}

// twoSecondEpochs parts the regions. An operator then begins an epoch 2 on each side.
func (w *world) twoSecondEpochs(members []*machine) (spares []*machine) {
	spares = w.partRegions(members)
	w.loseTwoAndRecover(members)
	w.servesEpoch(members[0], 2)
	w.takesOver(spares[0])
	w.servesEpoch(spares[0], 2)
	return spares
}
