//go:build integration

package agents

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// All but the last test in this file have namesakes on real processes in test/e2e.

// A partition parts two members from the third, which an operator wants to continue from the copy.
func TestTakeoverInAPartition(t *testing.T) {
	scene{setup: twoStores, epochs: 2, excuses: []*limit{declaredLost}, allows: ending(), play: func(w *world, ms []*machine) {
		old, alone := ms[:2], ms[2]
		w.isolate(alone)
		for _, unreached := range w.production.stores() {
			w.setLink(unreached, link{fault: hangs}, old...)
			w.isRefused("vetoed", func() error { return w.recover(alone, recovery{fromCopy: true}) })
			w.cutStores(works, old...)
		}
		w.setLink(w.second, link{fault: hangs}, old...)
		w.setLink(w.store, link{fault: hangs}, alone)
		w.takesOver(alone)
		fresh, during := w.servesEpoch(alone, 2), w.servesEpoch(old[0], 1)
		w.calm()
		w.becomesWhole()
		w.showsLoss(alone)
		w.expect(!w.holds(alone, during), "the new epoch to lack %s", during)
		w.keeps(old[0], fresh)
	}}.run(t)
}

// A paused cluster loses its region while the copy is behind.
func TestTakeoverOnNewMachines(t *testing.T) {
	scene{setup: setup{size: 1, twoStores: true}, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
		member, spare := ms[0], w.bootStandby(1)[0]
		stored := w.writeThrough(member)
		w.awaitStored(stored, w.second)
		w.insists(func() error { return w.pause(member) })
		w.await(patience, "the copy has the pause", func() bool {
			return locked(w, func() bool { return len(w.second.keys(clusterName+"/ledger/lock/")) > 0 })
		})
		w.isolate(member)
		w.setLink(w.second, link{fault: hangs}, member)
		w.setLink(w.store, link{fault: hangs}, spare)
		w.awaitStored(w.writeThrough(member), w.store)
		w.powerOff(member)
		w.takesOver(spare)
		w.servesEpoch(spare, 2)
		w.keeps(spare, stored)

		w.wipe(member)
		w.boot(member)
		w.decides("recovery_paused", member)
		w.insists(func() error { return w.resume(member) })
		w.holdsBack(5*time.Second, "copy_unanswered", member)
		w.calm()
		w.shows(member, "the takeover", func(s control.Status) bool { return s.Stores != nil && s.Stores.Takeovers == 1 })
		w.shows(spare, "the writes that only the former store holds", func(s control.Status) bool { return len(s.Losses) == 1 && s.Losses[0].InStore })
	}}.run(t)
}

// A member that is cut off may come back, or hold newer writes, so nobody recovers without it.
func TestPartitioned(t *testing.T) {
	runScenes(t, []scene{
		{name: "two are cut off", epochs: 1, play: func(w *world, ms []*machine) {
			w.isolate(ms[1])
			w.isolate(ms[2])
			w.holdsBack(15*time.Second, "quorum_may_return", ms[0])
		}},
		{name: "one is cut off and one is off", epochs: 1, play: func(w *world, ms []*machine) {
			w.isolate(ms[1])
			w.powerOff(ms[2])
			w.holdsBack(15*time.Second, "quorum_may_return", ms[0])
		}},
		{name: "one is cut off and a majority of disks is lost", setup: setup{size: 5}, epochs: 2, play: func(w *world, ms []*machine) {
			w.isolate(ms[1])
			w.replace(ms[4])
			w.reinstall(ms[2:4]...)
			w.holdsBack(15*time.Second, "member_may_be_newer", ms[0])
		}},
	})
}

// An operator's recovery authorization is refused beside a quorum, and expires if the quorum returns.
func TestWordWhileAQuorumLives(t *testing.T) {
	scene{epochs: 1, play: func(w *world, ms []*machine) {
		others, m := ms[:2], ms[2]
		w.killAgent(others...)
		w.pass(5 * time.Second)
		w.isRefused("has quorum", func() error { return w.authorize(m, lost(others...)) })
		w.boot(others...)

		w.reconfigure(func(c *config) { c.foundingWait = 10 * time.Minute }, m) // so that nothing begins yet
		w.pass(5 * time.Second)
		w.becomesWhole()
		w.powerOff(others...)
		w.recovers(m, lost(others...))
		w.decides("etcd_not_ready", m)
		w.boot(others...)
		w.becomesWhole()
		w.reconfigure(func(c *config) { *c = m.g.config }, m)
		w.await(patience, "the authorization expires", func() bool { return strings.Contains(w.trace.String(), "end the recovery authorization") })
		w.pass(5 * time.Second)
		w.powerOff(others...)
		w.holdsBack(20*time.Second, "quorum_may_return", m)
	}}.run(t)
}

func TestTransientLoss(t *testing.T) {
	scene{epochs: 1, play: func(w *world, ms []*machine) {
		w.powerOff(ms[1:]...)
		w.holdsBack(40*time.Second, "quorum_may_return", ms[0])
	}}.run(t)
}

// A running cluster outlives its ledger. Without the disks too, an operator must name the backup.
func TestLedgerLost(t *testing.T) {
	scene{epochs: 2, allows: []*limit{discarded}, play: func(w *world, ms []*machine) {
		pauseAndResume := func() {
			w.insists(func() error { return w.pause(ms[0]) })
			w.decides("maintenance_paused", ms...)
			w.insists(func() error { return w.resume(ms[0]) })
		}
		pauseAndResume()
		w.deletePrefix(w.store, "ledger/")
		w.reinstall(ms[2])
		w.servesEpoch(ms[2], 1)
		w.becomesWhole()
		pauseAndResume()

		last := w.writeThrough(ms[0])
		w.awaitStored(last, w.store)
		w.powerOff(ms...)
		w.wipe(ms...)
		w.deletePrefix(w.store, "ledger/")
		w.boot(ms[:2]...)
		w.holdsBack(10*time.Second, "ledger_lost", ms[1])
		named := recovery{backup: w.newestBackup(ms[1])}
		w.isRefused(ms[2].name+" is unresponsive and may hold", func() error { return w.authorize(ms[1], named) })
		w.boot(ms[2])
		w.recovers(ms[1], named)
		w.servesEpoch(ms[0], 2)
		w.keeps(ms[0], last)
	}}.run(t)
}

// The store goes back to an earlier state while the cluster is off. The leader's agent notices
// that and takes a snapshot, unless a shipper refills the log first. Either way nothing stays missing.
func TestStoreRolledBack(t *testing.T) {
	isSegment := func(q request) bool { return q.changes && strings.Contains(q.what, "/log/") }
	listsBackups := func(q request) bool { return strings.HasSuffix(q.what, "/backups/") }
	runScenes(t, []scene{
		{name: "the leader compares first", epochs: 2, allows: unshipped, play: storeRolledBack(isSegment, true)},
		{name: "a shipper refills first", epochs: 2, allows: unshipped, play: storeRolledBack(listsBackups, false)},
	})
}

// storeRolledBack delays some requests after the restart. alarms says that the leader's agent comes first.
func storeRolledBack(late func(request) bool, alarms bool) func(*world, []*machine) {
	return func(w *world, ms []*machine) {
		old := w.copyOf(w.store)
		w.pass(5 * time.Second)
		var newest cluster.Backup
		w.insists(func() (err error) { newest, err = w.backup(ms[1]); return err })
		last := w.writeThrough(ms[0])
		w.awaitStored(last, w.store)
		w.pass(15 * time.Second) // every agent remembers how far the store goes
		w.powerOff(ms...)
		w.restore(w.store, old)
		w.delay(late, 8*time.Second, ms...)
		w.boot(ms...)
		w.awaitStored(last, w.store)
		alarmed := strings.Contains(w.trace.String(), "the store has lost backups or log segments")
		w.expect(alarmed == alarms, "an alarm before the store is refilled: %t", alarms)
		w.delay(nil, 0, ms...)
		w.shows(ms[0], "health", func(s control.Status) bool {
			return s.State == control.Healthy && s.Log != nil && s.Log.Index > newest.Index
		})
		fresh := w.replace(ms...)
		w.servesEpoch(fresh[0], 2)
		w.keeps(fresh[0], last)
	}
}

// delay holds some of the agents' requests back; with nil, none.
func (w *world) delay(which func(request) bool, d time.Duration, ms ...*machine) {
	w.with(func() {
		for _, m := range ms {
			m.before = func(q request) {
				if which != nil && which(q) {
					time.Sleep(d)
				}
			}
		}
	})
}
