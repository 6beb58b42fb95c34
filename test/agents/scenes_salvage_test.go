package agents

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// loseWrites has two members acknowledge writes that reach neither the store nor the third, on which an
// operator then recovers. The first of the two holds one entry more. Both are left switched off.
func (w *world) loseWrites(ms []*machine) (lost, kept *write) {
	old, alone := ms[:2], ms[2]
	w.setIdle(w.production, true)
	w.isolate(alone)
	w.cutStores(hangs, old...)
	lost = w.writeThrough(old[0])
	w.powerOff(old[1])
	w.write(old[0]) // which is never acknowledged
	w.powerOff(old[0])
	w.recovers(alone, recovery{lost: []string{old[0].name, old[1].name}})
	kept = w.servesEpoch(alone, 2)
	w.setIdle(w.production, false)
	w.reconnect(ms...)
	w.cutStores(works, old...)
	return lost, kept
}

// showsSalvage waits until status names a history for that many losses.
func (w *world) showsSalvage(m *machine, n int) []cluster.Loss {
	return w.shows(m, "salvaged histories", func(s control.Status) bool {
		return len(s.Losses) == n && !slices.ContainsFunc(s.Losses, func(l cluster.Loss) bool { return l.Salvage.At == "" })
	}).Losses
}

// Rule 5 checks in each of these that the lost write can be read.
func TestSalvage(t *testing.T) {
	runScenes(t, []scene{
		{name: "the longer log extends the shorter, and a rewind undoes the recovery", epochs: 3, allows: ending(rewound), play: func(w *world, ms []*machine) {
			lost, kept := w.loseWrites(ms)
			w.boot(ms[1])
			at := w.showsSalvage(ms[2], 1)[0].Salvage.At
			segments := func() int {
				return len(locked(w, func() []string { return w.store.keys(clusterName + "/abandoned/log/") }))
			}
			before := segments()
			w.boot(ms[0])
			both := w.showsSalvage(ms[2], 2)
			w.expect(both[0].Salvage.At == at && both[1].Salvage.At == at && both[0].Salvage.Logged && segments() > before, "one longer history, not %+v", both)
			w.becomesWhole()
			w.expect(!w.holds(ms[2], lost), "no automatic restore of the history")
			w.insists(func() error { return w.rewind(ms[2], at) })
			w.servesEpoch(ms[2], 3)
			w.keeps(ms[2], lost)
			w.expect(!w.holds(ms[2], kept), "the rewind to undo %s", kept)
		}},
		{name: "an interrupted upload resumes, also after the store has lost it", epochs: 2, allows: ending(), play: func(w *world, ms []*machine) {
			w.loseWrites(ms)
			uploads := 0
			w.with(func() {
				ms[0].before = func(q request) {
					if q.changes && strings.Contains(q.what, "/abandoned/") && strings.HasSuffix(q.what, snapshotSuffix) {
						uploads++
					}
					if q.changes && strings.Contains(q.what, "/abandoned/log/") {
						w.cutStores(fails, ms[0])
					}
				}
			})
			w.boot(ms[0])
			w.await(patience, "the upload fails", func() bool { return strings.Contains(w.trace.String(), "could not upload the lost writes") })
			w.powerOff(ms[0])
			w.with(func() { ms[0].before = nil })
			w.cutStores(works, ms[0])
			w.boot(ms[0])
			l := w.showsSalvage(ms[2], 1)[0]
			w.expect(l.Salvage.History == cluster.FirstSalvaged && uploads == 1, "the same history and one snapshot, not %+v and %d", l, uploads)
			w.deletePrefix(w.store, "abandoned/")
		}},
		{name: "the store has nothing of that epoch", epochs: 2, allows: ending(), play: func(w *world, ms []*machine) {
			w.loseWrites(ms)
			w.await(patience, "a backup of epoch 2", func() bool { return strings.Contains(w.newestBackup(ms[2]), "0000000002/") })
			w.deletePrefix(w.store, "backups/0000000001/")
			w.boot(ms[0], ms[1])
			both := w.showsSalvage(ms[2], 2)
			w.expect(both[0].Salvage.At == both[1].Salvage.At, "one history, not %+v", both)
		}},
		{name: "reverted disks reuse the terms and indexes of what was restored", epochs: 2, allows: ending(declaredLost, vagueLoss), play: func(w *world, ms []*machine) {
			w.setIdle(w.production, true)
			earlier := w.image(ms...)
			for range 2 { // so that the store's last term and index are the higher ones
				w.powerOff(ms...)
				w.boot(ms...)
				w.writeThrough(ms[0])
			}
			w.awaitStored(w.writeThrough(ms[0]), w.store)
			w.powerOff(ms...)
			w.revert(earlier, ms...)
			w.cutStores(hangs, ms...)
			w.isolate(ms...)
			w.boot(ms...)
			w.writeThrough(ms[0])
			fresh := w.bootStandby(3)
			w.recovers(fresh[0], lost(ms...))
			w.servesEpoch(fresh[0], 2)
		}},
		{name: "a rewind drops writes that were not shipped", epochs: 2, allows: ending(rewound), play: func(w *world, ms []*machine) {
			w.setLink(w.store, link{latency: 500 * time.Millisecond}, ms...)
			w.insists(func() error { return w.rewind(ms[0], w.writeThrough(ms[0]).revision) })
			w.servesEpoch(ms[0], 2)
			w.pass(20 * time.Second)
			w.shows(ms[0], "no loss", func(s control.Status) bool { return s.State == control.Healthy })
		}},
	})
}
