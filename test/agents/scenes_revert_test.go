//go:build integration

package agents

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// The store answers, and so shows the revert before etcd starts.
func TestRevertedDisks(t *testing.T) { runScenes(t, revertedDisks()) }

func revertedDisks() []scene {
	idle := setup{idle: true}
	return []scene{
		{name: "all, and the operator undoes it", setup: idle, epochs: 3, allows: ending(rewound), play: func(w *world, ms []*machine) {
			_, later := w.revertPastWrite(ms)
			w.startsNextEpoch(ms, later)
			w.becomesWhole()
			w.insists(func() error { return w.rewind(ms[0], "history=1/0") })
			w.servesEpoch(ms[0], 3)
			w.keeps(ms[0], later)
		}},
		{name: "all, twice to the same images", setup: idle, allows: []*limit{vagueLoss, lostWithDisks}, play: func(w *world, ms []*machine) {
			old, later := w.revertPastWrite(ms)
			w.startsNextEpoch(ms, later)
			w.servesWithVoters(ms[0], len(ms))
			last := w.writeThrough(ms[0])
			w.awaitStored(last, w.store)
			w.powerOff(ms...)
			w.revert(old, ms...)
			w.boot(ms...)
			w.expect(w.servesEpoch(ms[0], 3).revision > last.revision, "that no revision repeats")
		}},
		{name: "the only one, and the ledger is lost", setup: setup{idle: true, size: 1}, epochs: 2, allows: []*limit{vagueLoss}, play: func(w *world, ms []*machine) {
			_, later := w.revertPastWrite(ms)
			w.deletePrefix(w.store, "ledger/")
			w.startsNextEpoch(ms, later)
		}},
		{name: "all, to before each was replaced", setup: idle, epochs: 2, allows: []*limit{vagueLoss}, play: func(w *world, ms []*machine) {
			old := w.image(ms...)
			w.replaceDisks(ms...)
			_, later := w.revertPastWrite(ms)
			w.revert(old, ms...)
			w.startsNextEpoch(ms, later)
		}},
		{name: "copies from before two replacements boot elsewhere", epochs: 1, play: func(w *world, ms []*machine) {
			old := w.image(ms...)
			w.replaceDisks(ms[1:]...)
			w.staysStopped(w.bootDuplicates(old, false))
		}},
		{name: "two, to before an election", setup: idle, epochs: 1, play: func(w *world, ms []*machine) {
			w.insists(func() error { return w.pause(ms[0]) })
			old := w.image(ms...)
			w.makeLeader(ms[2])
			w.pass(3 * time.Second)
			w.waitForThird(old, ms[0], ms[1])
		}},
		{name: "two, to before a removal", setup: idle, epochs: 1, play: func(w *world, ms []*machine) {
			old := w.image(ms...)
			w.mislead(ms[:2], omitted, ms[2])
			w.await(patience, "the removal", func() bool { return locked(w, func() bool { return len(ms[1].etcd.db.members) == 2 }) })
			w.pass(3 * time.Second)
			w.waitForThird(old, ms[0], ms[2])
		}},
	}
}

// revertPastWrite leaves the machines off, with images from before a write that the store holds.
func (w *world) revertPastWrite(ms []*machine) (old images, later *write) {
	old, later = w.image(ms...), w.writeThrough(ms[0])
	w.awaitStored(later, w.store)
	w.powerOff(ms...)
	w.revert(old, ms...)
	return old, later
}

func (w *world) startsNextEpoch(ms []*machine, later *write) {
	w.boot(ms...)
	w.expect(w.servesEpoch(ms[0], 2).revision > later.revision, "that no revision repeats")
	w.expect(!w.holds(ms[0], later), "the disks' data")
	losses := w.showsLoss(ms[0]).Losses
	w.expect(len(losses) == 1 && cluster.IsAbandoned(losses, 1, 0), "only the stored end as lost: %v", losses)
	w.setIdle(w.production, false)
}

func (w *world) waitForThird(old images, reverted ...*machine) {
	w.powerOff(w.all()...)
	w.correctDiscovery(w.all()...)
	w.revert(old, reverted...)
	w.boot(reverted...)
	w.holdsBack(20*time.Second, "reverted_member_unresponsive disk_behind", reverted...)
	w.expect(w.write(reverted[0]) == nil, "that they wait for the third member")
}

// replaceDisks gives the machines new members, one at a time.
func (w *world) replaceDisks(ms ...*machine) {
	for _, m := range ms {
		w.reinstall(m)
		w.writeThrough(m)
		w.pass(5 * time.Second)
	}
}
