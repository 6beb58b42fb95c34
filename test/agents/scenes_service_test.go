//go:build integration

package agents

import (
	"testing"
	"time"
)

// TestService plays the hindrances for longer than rule 6 allows.
func TestService(t *testing.T) {
	reboots := func(hinder func(*world, []*machine)) func(*world, []*machine) {
		return func(w *world, ms []*machine) {
			w.powerOff(ms...)
			hinder(w, ms)
			w.boot(ms...)
			w.pass(serveWithin + 5*time.Second)
			w.writeThrough(ms[0])
		}
	}
	noDiscovery := reboots(func(w *world, ms []*machine) { w.cutDiscovery(hangs, ms...) })
	runScenes(t, []scene{
		{name: "boot without discovery or a store", setup: setup{noStore: true}, epochs: 1, play: noDiscovery},
		{name: "one voter boots without anything", setup: setup{size: 1, twoStores: true, signed: true}, epochs: 1, play: reboots(func(w *world, ms []*machine) {
			w.cutDiscovery(fails, ms...)
			w.cutStores(hangs, ms...)
			w.setKeys(false, ms...)
		})},
		{name: "boot without the backup key", setup: setup{signed: true}, epochs: 1, play: reboots(func(w *world, ms []*machine) { w.setKeys(false, ms...) })},
		{name: "every volume is late, without a store", setup: setup{noStore: true}, epochs: 2, excuses: []*limit{unmountedBootstrap}, allows: []*limit{mountedOver}, play: func(w *world, ms []*machine) {
			x := w.writeThrough(ms[0])
			reboots(func(w *world, ms []*machine) { w.unmount(ms...) })(w, ms)
			w.mount(ms...)
			w.pass(serveWithin)
			w.writeThrough(ms[0])
			w.keeps(ms[0], x)
		}},
		{name: "two recoveries without a store", setup: setup{noStore: true, idle: true}, epochs: 3, excuses: []*limit{recoveredTwice}, allows: ending(declaredLost, lostWithDisks), play: func(w *world, ms []*machine) {
			a, b, c := ms[0], ms[1], ms[2]
			w.isolate(a)
			w.isolate(b)
			w.recovers(a, lost(b, c))
			x := w.servesEpoch(a, 2)
			w.recovers(b, lost(a, c))
			y := w.servesEpoch(b, 2)
			w.reconnect(a, b)
			w.decides("two_clusters", a)
			w.decides("two_clusters", b)
			s := w.showsCode(b, "two_clusters")
			w.expect(s.Leader == b.name, "a status of its own cluster, not that of %s", s.Leader)
			w.pass(serveWithin)
			w.keeps(a, x, w.writeThrough(a))
			w.keeps(b, y)
			w.reinstall(a, c)
		}},
		{name: "discovery lists another cluster of the same name", epochs: 1, play: func(w *world, ms []*machine) {
			other := w.bootUnrelated(false)
			w.powerOff(ms...)
			w.mislead(ms, listed, other)
			w.boot(ms...)
			w.pass(serveWithin + 5*time.Second)
			w.showsCode(ms[0], "peer_other_cluster")
			w.writeThrough(ms[0])
		}},
		{name: "recovery without a store", setup: setup{noStore: true}, epochs: 2, play: func(w *world, ms []*machine) {
			x := w.writeThrough(ms[2])
			w.reinstall(ms[:2]...)
			w.decides("recovery_no_store", ms[2])
			w.recovers(ms[2], lost(ms[:2]...))
			w.servesEpoch(ms[2], 2)
			w.keeps(ms[2], x)
		}},
	})
}
