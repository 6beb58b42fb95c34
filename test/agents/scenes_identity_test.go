//go:build integration

package agents

import (
	"testing"
	"time"
)

// Whose report is it, and whose etcd?
func TestIdentity(t *testing.T) {
	runScenes(t, []scene{
		{name: "the store is lost with two members, and they return", epochs: 2, allows: ending(declaredLost), play: storeLostWithSite},
		{name: "another cluster gets the addresses of two dead members", setup: setup{static: true}, epochs: 2, play: func(w *world, ms []*machine) {
			x := w.writeThrough(ms[0])
			others := w.reuseAddresses(ms[1:]...)
			w.writeThrough(others[0])
			w.showsCode(ms[0], "no_leader")
			w.killAgent(others...)
			w.pass(5 * time.Second)
			w.recovers(ms[0], lost(ms[1:]...))
			w.servesEpoch(ms[0], 2)
			w.keeps(ms[0], x)
			w.boot(w.add(w.production), w.add(w.production))
		}},
		{name: "a drill reaches the live agents", epochs: 1, play: func(w *world, ms []*machine) {
			d := w.bootDrill(w.duplicateStore(), nil)
			w.isolate(d)
			w.servesEpoch(d, 2)
			w.reconnect(d)
			w.showsCode(ms[0], "two_clusters")
			w.servesEpoch(ms[0], 1)
			w.powerOff(ms[1:]...)
			w.showsCode(ms[0], "no_leader")
		}},
		{name: "a program orders a recovery beside etcds without agents", epochs: 1, play: func(w *world, ms []*machine) {
			w.killAgent(ms[:2]...)
			w.reinstall(ms[2])
			w.pass(5 * time.Second)
			w.isRefused("etcd still answers", func() error { return w.authorize(ms[2], lost(ms[:2]...)) })
		}},
	})
}

func storeLostWithSite(w *world, ms []*machine) {
	survivor, site, fresh := ms[0], ms[1:], newBucket("new")
	w.powerOff(site...)
	w.reconfigure(func(c *config) { c.store = fresh }, survivor)
	w.recovers(survivor, lost(site...))
	w.servesEpoch(survivor, 2)
	w.isolate(survivor)
	w.boot(site...)
	x := w.servesEpoch(site[0], 1)
	w.reconnect(survivor)
	w.pass(2 * reactWithin)
	w.powerOff(ms...)
	w.boot(site...)
	w.holdsBack(10*time.Second, "later_epoch_ledger_unread", site...)
	w.expect(w.write(site[0]) == nil, "that the old members stay stopped")
	w.boot(survivor)
	w.with(func() { w.production.store = fresh }) // the operator keeps the new store when the faults end
	w.reconfigure(func(c *config) { c.store = fresh }, site...)
	w.showsLoss(survivor)
	w.expect(!w.holds(survivor, x), "that the site's last write is only salvaged")
}

// reuseAddresses destroys the machines, and boots a new cluster of the same name at their addresses.
func (w *world) reuseAddresses(dead ...*machine) []*machine {
	w.destroy(dead...)
	_, ms := w.found(group{config: config{size: len(dead), store: newBucket("other"), foundingWait: w.production.foundingWait}, prefix: "u", role: unrelated}, len(dead))
	w.with(func() {
		for i, m := range ms {
			m.host, m.peerAt = dead[i].host, dead[i].peerAt
		}
	})
	w.boot(ms...)
	return ms
}
