//go:build integration

package agents

import (
	"strings"
	"testing"
	"time"
)

// TestMistakes combines the permit with ordinary operations, mistakes and slow stores.
func TestMistakes(t *testing.T) {
	runScenes(t, []scene{
		{name: "vetoed copies restart during a store outage", play: func(w *world, ms []*machine) {
			copies := w.vetoedCopies(ms)
			w.powerOff(copies...)
			w.cutStores(fails, copies...)
			w.boot(copies...)
			w.staysStopped(copies)
		}},
		{name: "vetoed copies restart on a slow store", play: func(w *world, ms []*machine) {
			copies := w.vetoedCopies(ms)
			w.powerOff(copies...)
			w.setLink(w.store, link{latency: time.Second}, copies...)
			w.boot(copies...)
			w.staysStopped(copies)
		}},
		{name: "vetoed copies restart at once during a store outage", play: func(w *world, ms []*machine) {
			w.pass(15 * time.Second)
			old := w.image(ms...)
			w.pass(5 * time.Second)
			copies := w.bootDuplicates(old, false)
			for _, m := range copies {
				w.decides("recovery_vetoed", m)
			}
			w.powerOff(copies...)
			w.cutStores(fails, copies...)
			w.boot(copies...)
			w.staysStopped(copies)
		}},
		{name: "reboot after a revert is acknowledged", setup: twoStores, epochs: 2, allows: []*limit{vagueLoss, lostWithDisks}, play: func(w *world, ms []*machine) {
			old := w.image(ms...)
			w.pass(20 * time.Second)
			w.powerOff(ms...)
			w.revert(old, ms...)
			w.boot(ms...)
			w.showsLoss(ms[0])
			w.becomesWhole()
			w.pass(10 * time.Second)
			w.insists(func() error { return w.acknowledge(ms[0]) })
			w.reportsNoLoss(ms[0])
			w.powerOff(ms...)
			w.boot(ms...)
			w.await(8*time.Second, "service without a wait", func() bool { return w.write(ms[0]) != nil })
			w.reportsNoLoss(ms[0])
		}},
		{name: "reboot while the second store is down", setup: twoStores, epochs: 1, play: func(w *world, ms []*machine) {
			w.setDown(w.second, true)
			w.pass(10 * time.Second)
			w.powerOff(ms...)
			w.boot(ms...)
			w.await(8*time.Second, "service without a wait", func() bool { return w.write(ms[0]) != nil })
			w.pass(20 * time.Second)
			w.setDown(w.second, false)
			w.pass(20 * time.Second)
			w.reportsNoLoss(ms[0])
		}},
		{name: "reboot on a slow second store", setup: twoStores, epochs: 1, play: func(w *world, ms []*machine) {
			w.setLink(w.second, link{latency: 2 * time.Second}, ms...)
			w.powerOff(ms...)
			w.boot(ms...)
			w.pass(50 * time.Second)
			w.reportsNoLoss(ms[0])
		}},
		{name: "copies of the files are given another cluster's store", play: func(w *world, ms []*machine) {
			old := w.image(ms...)
			w.pass(5 * time.Second)
			copies := w.bootDuplicates(old, true)
			for _, m := range copies {
				w.decides("recovery_vetoed", m)
			}
			staging := w.bootUnrelated(false)
			w.isolate(staging)
			w.reconfigure(func(c *config) { c.store = staging.store }, copies...)
			w.pass(10 * time.Second)
			w.reconfigure(func(c *config) { c.store = w.store }, copies...)
			w.staysStopped(copies)
		}},
		{name: "vetoed copies restart on an emptied store", setup: setup{idle: true}, play: func(w *world, ms []*machine) {
			w.pass(5 * time.Second)
			copies := w.bootDuplicates(w.image(ms...), true)
			for _, m := range copies {
				w.decides("recovery_vetoed", m)
			}
			w.restore(w.store, nil)
			w.reconfigure(func(*config) {}, copies...)
			w.staysStopped(copies)
		}},
		{name: "the only volume and the store come late", setup: setup{size: 1, static: true}, play: func(w *world, ms []*machine) {
			w.pass(5 * time.Second)
			w.powerOff(ms...)
			w.cutStores(fails, ms...)
			w.unmount(ms...)
			w.boot(ms...)
			w.pass(15 * time.Second)
			w.cutStores(works, ms...)
			w.holdsBack(30*time.Second, "disk_unread", ms...)
			w.mount(ms...)
		}},
		{name: "the store is emptied beside vetoed copies", setup: setup{idle: true}, play: func(w *world, ms []*machine) {
			w.pass(5 * time.Second)
			copies := w.bootDuplicates(w.image(ms...), true)
			for _, m := range copies {
				w.decides("recovery_vetoed", m)
			}
			w.restore(w.store, nil)
			w.staysStopped(copies)
		}},
		{name: "directories are moved after a swap", setup: twoStores, epochs: 1, allows: moved, play: func(w *world, ms []*machine) {
			w.swapsStores(ms)
			w.pass(5 * time.Second)
			w.moveFiles(ms...)
			w.boot(ms...)
			w.servesEpoch(ms[0], 1)
			w.reportsNoLoss(ms[0])
		}},
		{name: "directories are moved during a pause", epochs: 1, allows: moved, play: func(w *world, ms []*machine) {
			w.insists(func() error { return w.pause(ms[0]) })
			w.moveFiles(ms...)
			for _, m := range ms {
				w.boot(m)
				w.pass(8 * time.Second)
			}
			w.servesEpoch(ms[0], 1)
			w.reportsNoLoss(ms[0])
		}},
		{name: "recover is run on vetoed copies", play: func(w *world, ms []*machine) {
			copies := w.vetoedCopies(ms)
			w.expect(w.authorize(copies[0], lost(ms...)) == nil, "an authorization")
			w.pass(15 * time.Second)
			w.staysStopped(copies)
			w.servesEpoch(ms[0], 1)
		}},
		{name: "the original is rewound beside vetoed copies", epochs: 2, allows: ending(rewound), play: func(w *world, ms []*machine) {
			copies := w.vetoedCopies(ms)
			w.rewindsToNow(ms[0])
			w.becomesWhole()
			w.pass(30 * time.Second)
			w.staysStopped(copies)
			w.servesEpoch(ms[0], 2)
		}},
		{name: "the original is rewound beside vetoed machines of the same names", setup: setup{static: true}, epochs: 2, allows: ending(rewound), play: func(w *world, ms []*machine) {
			blank := images{}
			for _, m := range ms {
				blank[m.name] = locked(w, w.newDir)
			}
			namesakes := w.bootDuplicates(blank, false)
			w.decides("recovery_vetoed", namesakes...)
			w.rewindsToNow(ms[0])
			w.staysStopped(namesakes)
		}},
		{name: "the original is rewound beside standby machines", epochs: 2, allows: ending(rewound), play: func(w *world, ms []*machine) {
			spares := w.bootStandby(3)
			w.isolate(spares...)
			w.decides("recovery_vetoed", spares...)
			w.rewindsToNow(ms[0])
			w.becomesWhole()
			w.powerOff(ms...)
			w.holdsBack(30*time.Second, "recovery_vetoed members_unlisted", spares...)
			w.boot(ms...)
		}},
		{name: "an idle namespace is restored elsewhere and restarts without the store", setup: setup{idle: true, namespaced: true}, play: func(w *world, ms []*machine) {
			w.pass(15 * time.Second)
			copies := w.bootDuplicates(w.image(ms...), false)
			for _, m := range copies {
				w.decides("recovery_vetoed", m)
			}
			w.powerOff(copies...)
			w.cutStores(fails, copies...)
			w.boot(copies...)
			w.staysStopped(copies)
		}},
		{name: "vetoed copies are given a store of their own", play: func(w *world, ms []*machine) {
			copies, own := w.vetoedCopies(ms), newBucket("own")
			w.with(func() { copies[0].g.idle = true })
			w.reconfigure(func(c *config) { c.store = own }, copies...)
			w.await(time.Minute, "the copies to start", func() bool { return locked(w, copies[0].etcd.runs) })
			w.destroy(copies...)
		}},
		{name: "the original recovers from a survivor beside vetoed copies", epochs: 2, play: func(w *world, ms []*machine) {
			copies := w.vetoedCopies(ms)
			w.replace(ms[1:]...)
			w.decides("recovery_vetoed", ms[0]) // the copies hold data of the members that it takes for gone
			w.recovers(ms[0], lost(ms[1:]...))
			w.servesEpoch(ms[0], 2)
			w.staysStopped(copies)
		}},
		{name: "copies add to the log of an idle cluster", setup: setup{idle: true}, allows: []*limit{exactCopy, vagueLoss, lostWithDisks}, play: func(w *world, ms []*machine) {
			for _, m := range ms { // each takes a turn at shipping, and compares its log
				w.awaitStored(w.writeThrough(m), w.store)
				w.cutStores(fails, m)
				w.awaitStored(w.writeThrough(m), w.store)
				w.cutStores(works, m)
			}
			w.pass(15 * time.Second)
			copies := w.bootDuplicates(w.image(ms...), false)
			w.awaitStored(w.writeThrough(copies[0]), w.store)
			w.destroy(copies...)
			w.with(func() { ms[0].g.idle = false })
			w.showsLoss(ms[0])
		}},
		{name: "all directories are moved", epochs: 1, allows: moved, play: (*world).servesAfterMove},
		{name: "the only directory is moved", setup: setup{size: 1}, epochs: 1, allows: moved, play: (*world).servesAfterMove},
		{name: "directories are moved while the first store is lost", setup: twoStores, allows: ending(copiedFiles), play: func(w *world, ms []*machine) { w.movesWithout(w.store, ms) }},
		{name: "directories are moved while the second store is lost", setup: twoStores, allows: ending(copiedFiles), play: func(w *world, ms []*machine) { w.movesWithout(w.second, ms) }},
		{name: "the site is restored, and only one member reads the copy", setup: twoStores, epochs: 1, allows: diverging(lostWithDisks), play: func(w *world, ms []*machine) {
			w.powerOff(ms...)
			disks, store := w.image(ms...), w.copyOf(w.store)
			w.boot(ms...)
			w.awaitStored(w.writeThrough(ms[0]), w.store, w.second)
			w.powerOff(ms...)
			w.revert(disks, ms...)
			w.restore(w.store, store)
			w.setLink(w.second, link{fault: fails}, ms[:2]...)
			w.boot(ms[:2]...)
			w.servesEpoch(ms[0], 1)
			w.boot(ms[2])
			w.showsLoss(ms[2])
		}},
		{name: "the site is restored to before a rewind", setup: twoStores, allows: ending(rewound, lostWithDisks, discarded), play: func(w *world, ms []*machine) {
			w.powerOff(ms...)
			disks, store := w.image(ms...), w.copyOf(w.store)
			w.boot(ms...)
			w.rewindsToNow(ms[0])
			w.becomesWhole()
			w.awaitStored(w.writeThrough(ms[0]), w.store, w.second)
			w.powerOff(ms...)
			w.revert(disks, ms...)
			w.restore(w.store, store)
			w.boot(ms...)
			w.findsWayOut(ms[0], recovery{fromCopy: true}, recovery{fromCopy: true, lost: lost(ms...).lost})
		}},
		{name: "reboot after a drill has shared the copy", setup: twoStores, play: func(w *world, ms []*machine) {
			d := w.bootDrill(w.duplicateStore(), w.second)
			w.isolate(d)
			w.recovers(d, lost(ms...).overriding())
			w.pass(20 * time.Second)
			w.destroy(d)
			last := w.servesEpoch(ms[0], 1)
			w.powerOff(ms...)
			w.boot(ms...)
			w.decides("copy_has_later_epoch", ms...)
			another := newBucket("another")
			w.reconfigure(func(c *config) { c.second = another }, ms...)
			w.servesEpoch(ms[0], 1)
			w.keeps(ms[0], last)
		}},
		{name: "late mount after a swap on slow stores", setup: setup{twoStores: true, static: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.swapsStores(ms)
			w.pass(5 * time.Second)
			w.powerOff(ms...)
			w.setLink(w.store, link{latency: time.Second}, ms...)
			w.setLink(w.second, link{latency: time.Second}, ms...)
			w.unmount(ms...)
			w.boot(ms...)
			w.holdsBack(40*time.Second, "disk_unread", ms...)
			w.mount(ms...)
		}},
		{name: "two volumes come late on a slow store", setup: setup{static: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.pass(5 * time.Second)
			w.powerOff(ms...)
			w.setLink(w.store, link{latency: 2 * time.Second}, ms[:2]...)
			w.unmount(ms[:2]...)
			w.boot(ms...)
			w.pass(50 * time.Second)
			w.mount(ms...)
		}},
		{name: "two volumes come late on machines without the store", setup: setup{static: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.pass(5 * time.Second)
			w.powerOff(ms...)
			w.cutStores(fails, ms[:2]...)
			w.unmount(ms[:2]...)
			w.boot(ms...)
			w.pass(50 * time.Second)
			w.mount(ms...)
		}},
		{name: "late mount before a rewind's first member list", setup: setup{static: true}, epochs: 2, allows: ending(rewound), play: func(w *world, ms []*machine) {
			off := make(chan struct{})
			w.with(func() {
				for _, m := range ms {
					m.before = func(q request) {
						if q.changes && strings.HasSuffix(q.what, "2/checkpoint.json") {
							<-off
						}
					}
				}
			})
			w.rewindsToNow(ms[0])
			w.powerOff(ms...)
			close(off)
			w.unmount(ms...)
			w.boot(ms...)
			w.holdsBack(40*time.Second, "disk_unread", ms...)
			w.mount(ms...)
		}},
		{name: "late mount after a rewind", setup: setup{static: true}, epochs: 2, allows: ending(rewound), play: func(w *world, ms []*machine) {
			w.rewindsToNow(ms[0])
			w.becomesWhole()
			w.powerOff(ms...)
			w.unmount(ms...)
			w.boot(ms...)
			w.pass(40 * time.Second)
			w.mount(ms...)
		}},
		{name: "late mount without a store after two later epochs", setup: setup{twoStores: true}, epochs: 3, allows: ending(rewound), play: func(w *world, ms []*machine) {
			w.pass(5 * time.Second)
			w.cutStores(hangs, ms...)
			w.powerOff(ms...)
			w.setDown(w.store, true)
			spares := w.bootStandby(3)
			w.pass(10 * time.Second)
			w.takesOver(spares[0])
			w.servesEpoch(spares[0], 2)
			w.unmount(ms...)
			w.boot(ms...)
			w.pass(10 * time.Second)
			x := w.writeThrough(spares[0])
			w.awaitStored(x, w.second)
			w.insists(func() error { return w.rewind(spares[0], x.revision) })
			w.servesEpoch(spares[0], 3)
			w.pass(20 * time.Second)
			w.mount(ms...)
			w.pass(20 * time.Second)
			w.expect(w.write(ms[0]) == nil, "no write in the first epoch")
			w.setDown(w.store, false)
		}},
		{name: "members return after recover and are lost later", setup: setup{foundingWait: 30 * time.Second}, epochs: 2, play: func(w *world, ms []*machine) {
			w.powerOff(ms[1:]...)
			w.pass(5 * time.Second)
			w.insists(func() error { return w.authorize(ms[0], lost(ms[1:]...)) })
			w.boot(ms[1:]...)
			w.becomesWhole()
			w.pass(10 * time.Second)
			w.expect(w.epochs() == 1, "the same epoch")
			w.replace(ms[1:]...)
			w.servesEpoch(ms[0], 2)
		}},
		{name: "a wrong list is corrected before a real loss", epochs: 2, play: func(w *world, ms []*machine) {
			w.mislead(ms[:1], omitted, ms[1:]...)
			w.pass(10 * time.Second)
			w.correctDiscovery(ms[0])
			w.pass(10 * time.Second)
			w.replace(ms[1:]...)
			w.servesEpoch(ms[0], 2)
		}},
		{name: "an empty store is given by mistake and corrected", epochs: 1, play: func(w *world, ms []*machine) {
			typo := newBucket("typo")
			w.reconfigure(func(c *config) { c.store = typo }, ms...)
			w.pass(20 * time.Second)
			last := w.writeThrough(ms[0])
			w.reconfigure(func(c *config) { c.store = w.store }, ms...)
			w.pass(20 * time.Second)
			w.awaitStored(last, w.store)
			w.reportsNoLoss(ms[0])
		}},
	})
}

// vetoedCopies boots outdated copies of the devices elsewhere, and waits until each has seen a veto.
func (w *world) vetoedCopies(ms []*machine) []*machine {
	old := w.image(ms...)
	w.pass(5 * time.Second)
	copies := w.bootDuplicates(old, false)
	for _, m := range copies {
		w.decides("recovery_vetoed", m)
	}
	w.pass(2 * time.Second)
	return copies
}

func (w *world) staysStopped(copies []*machine) {
	serves := w.until(20*time.Second, func() bool { return w.write(copies[0]) != nil })
	w.expect(!serves, "the vetoed copies to acknowledge no write (%s)", w.describe())
}

// moveFiles stops the machines, and copies their data directories as rsync does.
func (w *world) moveFiles(ms ...*machine) {
	w.powerOff(ms...)
	w.asFiles(ms...)
}

func (w *world) reportsNoLoss(m *machine) {
	w.pass(10 * time.Second)
	s, _ := m.status()
	w.expect(s.Code != "writes_lost", "no lost writes: %s", s.Reason)
}

func (w *world) rewindsToNow(m *machine) {
	w.awaitStored(w.writeThrough(m), w.store)
	x := w.writeThrough(m)
	w.awaitStored(x, w.store)
	w.insists(func() error { return w.rewind(m, x.revision) })
	w.servesEpoch(m, 2)
}

// findsWayOut requires that the cluster serves while the faults last: by itself, after a command
// that the status names, or after one of these.
func (w *world) findsWayOut(m *machine, others ...recovery) {
	serves := func() bool { return w.write(m) != nil }
	if w.until(30*time.Second, serves) {
		return
	}
	s, _ := m.status()
	w.note(nil, "status of %s: %s; %s; %s", m.label, s.Reason, s.Store, s.Nodes[0].Doing)
	if w.followStatus() && w.until(time.Minute, serves) {
		return
	}
	for _, r := range others {
		if w.recover(m, r) == nil && w.until(time.Minute, serves) {
			return
		}
	}
	w.expect(false, "a way out (%s)", w.describe())
}

func (w *world) servesAfterMove(ms []*machine) {
	w.moveFiles(ms...)
	w.boot(ms...)
	w.servesEpoch(ms[0], 1)
	w.reportsNoLoss(ms[0])
}

func (w *world) movesWithout(lost *bucket, ms []*machine) {
	w.setDown(lost, true)
	w.pass(10 * time.Second)
	w.moveFiles(ms...)
	w.boot(ms...)
	w.findsWayOut(ms[0])
}
