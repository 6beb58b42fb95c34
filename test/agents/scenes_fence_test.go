//go:build integration

package agents

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// New machines are told that an idle cluster's members are terminated.
func TestWrongPeersFile(t *testing.T) {
	scene{setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
		w.pass(5 * time.Second) // the stored log stops growing
		w.isolate(ms...)
		second := w.bootGroup(group{config: w.production.config, prefix: "d", role: drill}, 3)
		w.mislead(second, terminated, ms...)
		w.holdsBack(25*time.Second, "recovery_vetoed", second...)
	}}.run(t)
}

// A superseded quorum without the store meets an agent of the later epoch.
func TestToldByAnAgent(t *testing.T) {
	scene{epochs: 2, excuses: []*limit{declaredLost}, allows: ending(), play: func(w *world, ms []*machine) {
		old, survivor := ms[:2], ms[2]
		w.cutStores(fails, old...)
		w.isolate(survivor)
		w.recovers(survivor, lost(old...))
		w.servesEpoch(survivor, 2)
		w.servesEpoch(old[0], 1)
		w.meet(old[:2:2], ms[2:])
	}}.run(t)
}

// A frozen quorum is superseded and continues. It reaches only the store, or only an agent of the later epoch.
func TestToldAfterAFreeze(t *testing.T) {
	frozen := func(blind func(*world, []*machine)) func(*world, []*machine) {
		return func(w *world, ms []*machine) {
			old, survivor := ms[:2], ms[2]
			w.freeze(old...)
			blind(w, old)
			w.recovers(survivor, lost(old...))
			w.servesEpoch(survivor, 2)
			w.thaw(old...)
			w.stopsServing(old...)
		}
	}
	runScenes(t, []scene{
		{name: "by an agent", epochs: 2, allows: ending(declaredLost), play: frozen(func(w *world, old []*machine) { w.cutStores(hangs, old...) })},
		{name: "by the store", epochs: 2, allows: ending(declaredLost), play: frozen(func(w *world, old []*machine) { w.isolate(old...) })},
	})
}

// Two disks are reverted while the store hangs. The third member's etcd is stopped by a signal, so
// it cannot win an election by luck.
func TestRevertedInStoreOutage(t *testing.T) {
	scene{epochs: 1, play: func(w *world, ms []*machine) {
		reverted, good := ms[:2], w.replace(ms[2])[0]
		w.writeThrough(good)
		w.becomesWhole()
		old := w.image(reverted...)
		w.pass(10 * time.Second)
		w.setDown(w.store, true)
		w.powerOff(w.all()...)
		w.boot(good)
		w.await(patience, "the intact member's etcd starts", func() bool { return locked(w, func() bool { return good.etcd.runs() }) })
		signalled := locked(w, func() *server { return good.etcd })
		w.change("SIGSTOP to the etcd of "+good.label, func() { signalled.paused = true })
		w.revert(old, reverted...)
		w.boot(reverted...)
		w.decides("reverted_awaits_leader", reverted...)
		w.expect(w.write(reverted[0]) == nil, "that two disks without the newest writes do not serve")
		w.change("SIGCONT", func() { signalled.paused = false })
		w.writeThrough(good)
	}}.run(t)
}

// An operator on a partitioned member declares a busy quorum lost.
func TestOverrideVeto(t *testing.T) {
	scene{epochs: 2, excuses: []*limit{overridden}, allows: ending(), play: func(w *world, ms []*machine) {
		old, survivor := ms[:2], ms[2]
		w.isolate(survivor)
		w.isRefused("vetoed", func() error { return w.recover(survivor, lost(old...)) })
		w.expect(locked(w, func() bool { return len(w.store.keys(epochPrefix(1)+"verdict/")) == 0 }), "that the refused command has stored nothing")
		w.recovers(survivor, lost(old...).overriding())
		w.servesEpoch(survivor, 2)
		w.stopsServing(old...)
	}}.run(t)
}

// The status names exactly the lost revisions, and their path.
func TestLossIsReported(t *testing.T) {
	scene{setup: setup{idle: true}, epochs: 2, allows: ending(), play: func(w *world, ms []*machine) {
		old, survivor := ms[:2], ms[2]
		kept := w.writeThrough(survivor)
		w.cutStores(fails, old...)
		w.isolate(survivor)
		var last *write
		for range 20 {
			last = w.writeThrough(old[0])
		}
		w.powerOff(old...)
		w.recovers(survivor, lost(old...))
		w.servesEpoch(survivor, 2)
		w.cutStores(works, old...) // they stay cut off, so the store must carry the news
		w.boot(old...)
		s := w.shows(survivor, "both losses", func(s control.Status) bool { return len(s.Losses) == 2 && s.Code == "writes_lost" })
		l := s.Losses[slices.IndexFunc(s.Losses, func(l cluster.Loss) bool { return l.Node == old[0].name })]
		w.expect(l.FirstRevision == kept.revision+1 && l.LastRevision == last.revision && !l.Uncertain && strings.Contains(l.Path, "aside/epoch-1"),
			"the loss of revisions %d to %d, not: %s", kept.revision+1, last.revision, l)
		w.calm()
		w.becomesWhole()
		w.insists(func() error { return w.acknowledge(survivor) })
		w.shows(old[0], "health", func(s control.Status) bool { return s.State == control.Healthy })
	}}.run(t)
}

// A member's store fails while another member vetoes a stranger. It reads that veto only when it is
// the last one left, and must still recover without an operator.
func TestVetoReadLate(t *testing.T) {
	scene{setup: setup{idle: true}, epochs: 2, play: func(w *world, ms []*machine) {
		others, late := ms[:2], ms[2]
		w.pass(5 * time.Second) // the stored log stops growing
		w.cutStores(fails, late)
		w.isolate(ms...)
		strangers := w.bootGroup(group{config: w.production.config, prefix: "d", role: drill}, 3)
		w.decides("recovery_vetoed", strangers...)
		w.destroy(strangers...)
		w.reconnect(ms...)
		w.destroy(others...)
		w.pass(10 * time.Second)
		w.cutStores(works, late)
		w.servesEpoch(late, 2)
		w.boot(w.add(w.production), w.add(w.production))
	}}.run(t)
}

// After a recovery from one survivor, the other machines cannot join yet. The survivor restarts as the operator asks.
func TestRollOfTheOnlyVoter(t *testing.T) {
	scene{epochs: 2, excuses: []*limit{onlyVoter}, allows: ending(), play: func(w *world, ms []*machine) {
		others, survivor := ms[:2], ms[2]
		w.powerOff(others...)
		w.recovers(survivor, lost(others...))
		w.servesEpoch(survivor, 2)
		w.pass(time.Minute)
		before := locked(w, func() *server { return survivor.etcd })
		w.insists(func() error { return w.roll(survivor) })
		w.await(patience, "etcd restarts", func() bool { return locked(w, func() bool { return survivor.etcd != before }) })
		w.writeThrough(survivor)
	}}.run(t)
}
