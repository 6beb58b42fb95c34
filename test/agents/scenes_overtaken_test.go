//go:build integration

package agents

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/storewatch"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// The old region recovers into epoch 2 and reverts its disks, so its epoch 2 is in history 1. A
// takeover then begins another epoch 2, which must take none of that for its own.
func TestOvertakenHistoryIsNotInherited(t *testing.T) {
	runScenes(t, []scene{{name: "its agents return, and then its machines", setup: twoStores, epochs: 3, allows: ending(leftBehind, lostWithDisks, notQuarantined), play: func(w *world, ms []*machine) {
		spares := w.partRegions(ms)
		w.loseTwoAndRecover(ms)
		w.revertsBehindStore(ms)
		w.takesOver(spares[0])
		w.servesEpoch(spares[0], 2)

		w.calm()
		w.decides("epoch_overtaken", ms[0])
		w.staysInFirstHistory(spares)

		w.powerOff(ms[0]) // the other agents keep running
		w.moveDataAway(ms...)
		w.boot(ms[0])
		w.staysInFirstHistory(spares)
	}}, {name: "its agents return an epoch later", setup: twoStores, epochs: 4, allows: ending(leftBehind, rewound, vagueLoss, lostWithDisks, notQuarantined), play: func(w *world, ms []*machine) {
		spares := w.partRegions(ms)
		w.loseTwoAndRecover(ms)
		w.revertsBehindStore(ms)
		w.takesOver(spares[0])
		w.servesWithVoters(spares[0], 3)
		w.awaitStored(w.writeThrough(spares[0]), w.second) // no rewind leads to before an epoch's first snapshot
		x := w.writeThrough(spares[0])
		w.awaitStored(x, w.second)
		w.insists(func() error { return w.rewind(spares[0], x.revision) })
		w.slowLoads(10*time.Second, spares...) // the old agents are heard before epoch 3 has a snapshot
		w.decides("etcd_not_ready", spares[0])
		w.reconnect(ms...)
		w.pass(5 * time.Second)
		for _, m := range spares {
			w.expect(m.agent().Explain().Observation.Stored.History == 0, "%s to remember no later history", m.label)
		}
		w.servesEpoch(spares[0], 3)
		w.calm()
		w.staysInFirstHistory(spares)
	}}})
}

// A new machine hears another cluster of the same name before it has read its own ledger.
func TestNamesakeBackupIsNotInherited(t *testing.T) {
	runScenes(t, []scene{{name: "on a slow store", setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
		other := w.bootUnrelated(true)
		w.shows(other, "a backup of epoch 2", func(s control.Status) bool { return s.Backup != nil && s.Backup.Epoch == 2 })
		spare := w.add(w.production)
		w.mislead([]*machine{spare}, listed, other)
		w.slowStores(time.Second, spare)
		w.boot(spare)
		w.pass(15 * time.Second)
		w.correctDiscovery(spare)
		w.destroy(other)
		w.pass(10 * time.Second)
		for _, m := range ms {
			w.expect(m.agent().Explain().Observation.Stored.Epoch == 1, "%s to remember only its own store", m.label)
		}
	}}})
}

// revertsBehindStore has the cluster continue from reverted disks, and begin history 1.
func (w *world) revertsBehindStore(ms []*machine) {
	w.servesWithVoters(ms[0], len(ms))
	old := w.image(ms...)
	w.pass(2 * time.Second)
	w.awaitStored(w.writeThrough(ms[0]), w.store)
	w.powerOff(ms...)
	w.revert(old, ms...)
	w.setLink(w.store, link{fault: fails}, ms...)
	w.boot(ms...)
	w.writeThrough(ms[0])
	w.setLink(w.store, link{}, ms...)
	w.showsHistory(ms[0], 1)
	w.pass(15 * time.Second) // the agents save how far the store reaches
}

// moveDataAway does what the status advises on an overtaken node.
func (w *world) moveDataAway(ms ...*machine) {
	w.change("move etcd's data away: "+names(ms), func() {
		for _, m := range ms {
			check(os.Rename(filepath.Join(m.volume, "etcd"), filepath.Join(m.volume, "kept")))
		}
	})
}

func (w *world) staysInFirstHistory(ms []*machine) {
	w.pass(20 * time.Second)
	for _, m := range ms {
		s, _ := m.status()
		w.expect(s.Backup.History == 0 && s.Log != nil && s.Log.Chain == 1, "the first history and chain on %s: %+v, %+v", m.label, s.Backup, s.Log)
		w.expect(!cluster.IsAbandoned(s.Losses, 2, 0), "no abandoned history on %s", m.label)
		w.expect(m.agent().Explain().Observation.Stored.History == 0, "%s to remember no later history", m.label)
	}
	w.expect(!slices.ContainsFunc(ms, func(m *machine) bool { return w.hasLogged(m, "the store has lost") }), "no loss in the store")
}

// A drill and production have each begun an epoch 2. The drill's machine then comes to production
// without etcd's data, but with what its agent has saved.
func TestRivalPositionIsNotInherited(t *testing.T) {
	runScenes(t, []scene{{name: "as a spare", setup: setup{idle: true}, epochs: 2, play: func(w *world, ms []*machine) {
		d := w.bootDrill(w.duplicateStore(), nil)
		w.isolate(d)
		w.recovers(d, lost(ms...).overriding())
		for range 100 {
			w.writeThrough(d)
		}
		w.pass(15 * time.Second) // its agent saves how far the store reaches
		file := storewatch.StateFiles[0]
		saved, err := os.ReadFile(filepath.Join(d.dataDir(), file))
		check(err)
		w.destroy(d)

		w.loseTwoAndRecover(ms)
		w.servesWithVoters(ms[0], 3)
		spare := w.add(w.production)
		check(os.WriteFile(filepath.Join(spare.volume, file), saved, 0o600))
		w.boot(spare)
		w.decides("standby_spare", spare)
		w.pass(5 * time.Second)
		for _, m := range append(ms, spare) {
			w.expect(m.agent().Explain().Observation.Stored.Index < 100, "%s to remember only its own store", m.label)
		}
	}}})
}
