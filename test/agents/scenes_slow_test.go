//go:build integration

package agents

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// slowRequest is what the default --founding-wait allows. A single request outlasts plan.ActFresh.
const slowRequest = 6 * time.Second

// TestSlowStore checks that changes finish while the stores stay slow.
func TestSlowStore(t *testing.T) {
	one := setup{idle: true, foundingWait: 30 * time.Second}
	two := one
	two.twoStores = true
	runScenes(t, []scene{
		{name: "a follower is replaced", setup: one, epochs: 1, play: replacesSlowly(1, 2)},
		{name: "the leader is replaced", setup: two, epochs: 1, play: replacesSlowly(0, 1)},
		{name: "two machines are replaced", setup: one, epochs: 2, allows: []*limit{newEpochUnready}, play: replacesSlowly(0, 2)},
		{name: "every machine is replaced", setup: one, epochs: 2, allows: []*limit{newEpochUnready}, play: replacesSlowly(0, 3)},
		{name: "the cluster grows and shrinks", setup: one, epochs: 1, play: func(w *world, ms []*machine) {
			w.slowStores(slowRequest, ms...)
			all := append(w.bootOnSlowStores(1), ms...)
			for _, size := range []int{4, 3} {
				w.reconfigure(func(c *config) { c.size = size }, all...)
				w.anyServesWithVoters(all, size) // any of them may be the one that is removed
			}
		}},
		{name: "a roll", setup: one, epochs: 1, play: func(w *world, ms []*machine) {
			w.slowStores(slowRequest, ms...)
			w.insists(func() error { return w.roll(ms[0]) })
			w.await(4*patience, "the roll is done", func() bool { return ms[1].agent().NewestRoll().State == cluster.RollDone })
		}},
		{name: "a rewind", setup: one, epochs: 2, allows: ending(rewound, newEpochUnready), play: func(w *world, ms []*machine) {
			x := w.writeThrough(ms[0])
			w.awaitStored(x, w.store)
			w.slowStores(slowRequest/2, ms...) // its 30 requests must fit into commandLimit
			w.insists(func() error { return w.rewind(ms[0], x.revision) })
			w.servesEpoch(ms[0], 2)
		}},
		{name: "the stores are swapped", setup: two, epochs: 1, play: func(w *world, ms []*machine) {
			w.slowStores(slowRequest, ms...)
			w.swapsStores(ms)
		}},
	})
}

// replacesSlowly replaces the machines ms[from:to].
func replacesSlowly(from, to int) func(*world, []*machine) {
	return func(w *world, ms []*machine) {
		w.slowStores(slowRequest, ms...)
		w.destroy(ms[from:to]...)
		w.servesWithVoters(w.bootOnSlowStores(to - from)[0], len(ms))
	}
}

func (w *world) slowStores(latency time.Duration, ms ...*machine) {
	for _, b := range w.production.stores() {
		w.setLink(b, link{latency: latency}, ms...)
	}
}

func (w *world) bootOnSlowStores(machines int) (fresh []*machine) {
	for range machines {
		fresh = append(fresh, w.add(w.production))
	}
	w.slowStores(slowRequest, fresh...)
	w.boot(fresh...)
	return fresh
}

// servesWithVoters waits until the machine takes a write, and sees that many voters, all healthy.
func (w *world) servesWithVoters(m *machine, n int) { w.anyServesWithVoters([]*machine{m}, n) }

func (w *world) anyServesWithVoters(ms []*machine, n int) {
	w.await(5*patience, fmt.Sprint(n, " healthy voters"), func() bool {
		return slices.ContainsFunc(ms, func(m *machine) bool {
			s, _ := m.status()
			return s.Voters == n && s.Healthy == n && w.write(m) != nil
		})
	})
}
