package agents

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/format"
)

// TestRules plays the known ways to two clusters or a silent loss.
func TestRules(t *testing.T) {
	runScenes(t, []scene{
		{name: "second group beside an idle cluster", setup: setup{idle: true}, epochs: 1, play: secondGroup(group{prefix: "d"})},
		{name: "second group with the same names and addresses", setup: setup{idle: true}, epochs: 1, play: secondGroup(group{prefix: "n", realm: 1})},
		{name: "survivor beside a busy quorum", epochs: 1, play: func(w *world, ms []*machine) {
			w.strand(ms[2], terminated)
			w.holdsBack(25*time.Second, "recovery_vetoed", ms[2])
			w.writeThrough(ms[0])
		}},
		{name: "one member of the quorum reaches the store", epochs: 1, play: func(w *world, ms []*machine) {
			w.cutStores(fails, ms[0])
			w.strand(ms[2], omitted)
			w.holdsBack(25*time.Second, "recovery_vetoed", ms[2])
		}},
		{name: "only a member without an agent reaches the store", setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.neverHadAgent(ms[1])
			w.cutStores(fails, ms[0])
			w.strand(ms[2], terminated)
			w.holdsBack(15*time.Second, "claim_unanswerable", ms[2])
		}},
		{name: "operator without the override", setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.isolate(ms[2])
			w.isRefused("vetoed", func() error { return w.recover(ms[2], lost(ms[:2]...)) })
			w.insists(func() error { return w.authorize(ms[2], lost(ms[:2]...)) })
			w.holdsBack(25*time.Second, "recovery_vetoed", ms[2])
		}},
		{name: "told by an agent that discovery does not list", epochs: 2, excuses: []*limit{calledGone}, allows: ending(), play: func(w *world, ms []*machine) {
			spares := w.supersedeBy(ms)
			w.meet(ms, spares)
		}},
		{name: "told by an agent of the epoch after next", epochs: 3, excuses: []*limit{calledGone}, allows: ending(lostWithDisks), play: func(w *world, ms []*machine) {
			spares := w.supersedeBy(ms)
			w.awaitStored(w.writeThrough(spares[0]), w.store)
			w.reinstall(spares...)
			w.servesEpoch(spares[0], 3)
			w.meet(ms, spares)
		}},
		{name: "a quorum without the store is given up", epochs: 2, excuses: []*limit{declaredLost}, allows: ending(), play: func(w *world, ms []*machine) {
			w.cutStores(fails, ms[:2]...)
			w.isolate(ms[2])
			w.recovers(ms[2], lost(ms[:2]...))
			w.servesEpoch(ms[2], 2)
		}},
		{name: "reverted disk starts late", epochs: 1, play: revertedDiskLate},
		{name: "the node with lost writes is the last one left", epochs: 3, allows: ending(calledGone), play: func(w *world, ms []*machine) {
			last, survivor := ms[0], ms[2]
			w.cutStores(fails, ms[:2]...)
			w.strand(survivor, terminated)
			w.servesEpoch(survivor, 2)
			w.calm()
			w.becomesWhole()
			w.showsLoss(last)
			w.pass(5 * time.Second) // until the member list is stored
			w.destroy(ms[1:]...)
			w.holdsBack(15*time.Second, "loss_unacknowledged", last)
			w.boot(w.add(w.production), w.add(w.production))
		}},
	})
}

// secondGroup gives three more machines production's store. An outage is no reason for them to take over.
func secondGroup(g group) func(*world, []*machine) {
	return func(w *world, ms []*machine) {
		g.config, g.role = w.production.config, drill
		w.pass(5 * time.Second) // the stored log stops growing
		w.isolate(ms...)
		second := w.bootGroup(g, 3)
		for _, m := range second {
			w.decides("recovery_vetoed", m)
		}
		w.powerOff(ms...)
		w.holdsBack(25*time.Second, "recovery_vetoed", second...)
	}
}

// supersedeBy has other machines begin epoch 2, while the members run on without the store.
func (w *world) supersedeBy(members []*machine) (spares []*machine) {
	w.cutStores(fails, members...)
	w.isolate(members...)
	_, spares = w.found(group{config: w.production.config, prefix: "s", role: standby}, 3)
	w.mislead(spares, terminated, members...)
	w.boot(spares...)
	w.servesEpoch(spares[0], 2)
	w.mislead(spares, omitted, members...)
	w.servesEpoch(members[0], 1)
	return spares
}

// meet ends the partition between the two epochs. The old one has no store, and must stop all the same.
func (w *world) meet(old, fresh []*machine) {
	w.reconnect(append(old, fresh...)...)
	w.stopsServing(old...)
}

func (w *world) stopsServing(ms ...*machine) {
	w.pass(reactWithin)
	for _, m := range ms {
		x := w.write(m)
		w.expect(x == nil || !locked(w, func() bool { return w.superseded(x.life, nil) }), "%s to have stopped", m.label)
	}
}

// reinstall boots the machines again with empty disks.
func (w *world) reinstall(ms ...*machine) {
	w.powerOff(ms...)
	w.wipe(ms...)
	w.boot(ms...)
}

// revertedDiskLate: the only disk with the newest writes is off. Another never got them, and the
// third is reverted and starts long before it reaches a peer.
func revertedDiskLate(w *world, ms []*machine) {
	good, behind, reverted := ms[0], ms[1], ms[2]
	old := w.image(reverted)
	w.isolate(behind)
	w.pass(10 * time.Second)
	w.awaitStored(w.writeThrough(good), w.store)
	w.powerOff(good, reverted)
	w.revert(old, reverted)
	w.boot(reverted)
	w.holdsBack(2*w.production.foundingWait, "disk_behind", reverted)
	w.reconnect(behind)
	w.holdsBack(2*w.production.foundingWait, "reverted_member_unresponsive", reverted)
	w.expect(w.write(behind) == nil, "that two disks without the newest writes do not serve")
}

// neverHadAgent leaves a member as an adoption may: its etcd runs alone, and the stored list knows of no agent.
func (w *world) neverHadAgent(m *machine) {
	w.killAgent(m)
	w.pass(5 * time.Second) // its last report expires
	w.change("no leader has heard the agent of "+m.label, func() {
		const key = clusterName + "/ledger/0000000001/checkpoint.json"
		stored := w.store.objects[key]
		list := decode[cluster.Checkpoint](stored.data)
		list.Vetoers = slices.DeleteFunc(list.Vetoers, func(name string) bool { return name == m.name })
		stored.data = must(format.Marshal(list))
		w.store.objects[key] = stored
	})
}
