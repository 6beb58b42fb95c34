package agents

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestCheckersFail breaks the world in ways that no agent could cope with, to show that each rule can fail.
func TestCheckersFail(t *testing.T) {
	t.Parallel()
	blind := func(w *world, to string, ms []*machine) {
		w.change("the store hides "+to+" from "+names(ms), func() {
			for _, m := range ms {
				m.blindTo = to
			}
		})
	}
	holdUp := func(w *world, what string, ms []*machine) {
		w.change("each request hangs: "+what, func() {
			ms[0].before = func(q request) {
				if q.what == what {
					time.Sleep(time.Minute)
				}
			}
		})
	}
	for name, c := range map[string]struct {
		setup
		breaks rule
		play   func(*world, []*machine)
	}{
		"members never learn of the next epoch": {setup{}, twoClusters, func(w *world, ms []*machine) {
			blind(w, "/ledger/", ms[:2])
			w.isolate(ms[2])
			w.recovers(ms[2], lost(ms[:2]...).overriding())
			w.pass(time.Minute)
		}},
		"new machines never see a takeover": {twoStores, twoClusters, func(w *world, ms []*machine) {
			spares := w.partRegions(ms)
			w.takesOver(spares[0])
			w.servesEpoch(spares[0], 2)
			w.destroy(ms...)
			w.pass(overtakeWithin)
			withoutCopy := w.bootGroup(group{config: config{size: 3, store: w.store, foundingWait: w.production.foundingWait}, prefix: "d", role: standby}, 3)
			w.isolate(withoutCopy...)
			w.mislead(withoutCopy, terminated, ms...)
			w.pass(time.Minute)
		}},
		"etcd forgets a key": {setup{size: 1}, writeLost, func(w *world, ms []*machine) {
			w.with(func() {
				db := ms[0].etcd.db
				check(db.commit())
				db.puts, db.savedPuts = slices.Delete(db.puts, 0, 1), db.savedPuts-1
			})
		}},
		"reported writes are deleted, after a fault has taken one of their disks": {setup{noStore: true}, writeLost, func(w *world, ms []*machine) {
			w.loseWrites(ms)
			w.replace(ms[1])
			w.boot(ms[0])
			w.showsLoss(ms[0])
			w.change("the quarantined data vanishes", func() { check(os.RemoveAll(filepath.Join(ms[0].volume, "aside"))) })
		}},
		"a quorum that cannot object is ended without a cause": {setup{}, quorumStopped, func(w *world, ms []*machine) {
			w.cutStores(fails, ms[:2]...)
			w.isolate(ms[2])
			w.beforeStart(func() { w.change("the checkers forget the order", func() { w.orders = nil }) }, ms[2])
			w.recovers(ms[2], lost(ms[:2]...))
			w.pass(time.Minute)
		}},
		"members never see a claim": {setup{idle: true}, quorumStopped, func(w *world, ms []*machine) {
			blind(w, "/claims/", ms[:2])
			w.pass(5 * time.Second)
			w.strand(ms[2], terminated)
			w.pass(time.Minute)
		}},
		"an agent stops the only member": {setup{size: 1}, quorumStopped, func(w *world, ms []*machine) {
			w.pass(10 * time.Second)
			r := locked(w, func() *run { return ms[0].run })
			check(must(r.Find("", "")).Stop(w.ctx))
		}},
		"the agent hangs before it starts etcd": {setup{size: 1}, worseThanEtcd, func(w *world, ms []*machine) {
			holdUp(w, "start", ms)
			w.killEtcd(ms...)
			w.pass(serveWithin + 5*time.Second)
		}},
		"etcd serves, but no agent is ready": {setup{size: 1}, worseThanEtcd, func(w *world, ms []*machine) {
			holdUp(w, "Status", ms)
			w.pass(serveWithin + 15*time.Second)
		}},
		"etcd stays stopped by a signal": {setup{size: 1}, staysDown, func(w *world, ms []*machine) {
			w.change("SIGSTOP", func() { ms[0].etcd.paused = true })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := playIn(t, c.setup, func(w *world) { c.play(w, w.byLead(w.production)) })
			if w.failure == nil || w.failure.rule != c.breaks {
				t.Errorf("want %s, got: %v\n%s", c.breaks, w.failure, w.trace)
			}
		})
	}
}

func TestUnlistedExcuses(t *testing.T) {
	w := &world{verdict: verdict{excused: map[*limit]int{rewound: 1, stoppingOldEpoch: 2, lostWithDisks: 1}}}
	if got := (scene{excuses: []*limit{rewound}, allows: []*limit{stoppingOldEpoch, vagueLoss}}).unlisted(w); !slices.Equal(got, []*limit{lostWithDisks}) {
		t.Errorf("got %v, want only %v", got, lostWithDisks)
	}
}

// TestLimitsAreStated keeps an excuse from outliving its sentence in the manual.
func TestLimitsAreStated(t *testing.T) {
	for _, l := range limits {
		page, err := os.ReadFile(filepath.Join("../../docs", l.page))
		if err != nil || !strings.Contains(strings.Join(strings.Fields(string(page)), " "), l.quote) {
			t.Errorf("%s: docs/%s does not say %q (%v)", l.name, l.page, l.quote, err)
		}
	}
}

// TestCrashedAgentChangesNothing checks the rig: after a crash, an agent's goroutines still run for a moment.
func TestCrashedAgentChangesNothing(t *testing.T) {
	scene{setup: setup{size: 1}, epochs: 1, play: func(w *world, ms []*machine) {
		before := locked(w, func() *server { return ms[0].etcd })
		w.killAgent(ms...)
		w.pass(baseLatency) // a request that was sent before arrives
		stored := len(w.copyOf(w.store))
		w.expect(os.WriteFile(filepath.Join(ms[0].dataDir(), "late"), nil, 0o600) != nil, "the agent to have lost its disk")
		w.pass(10 * time.Second)
		w.expect(len(w.copyOf(w.store)) == stored, "no further upload")
		w.expect(w.write(ms[0]) != nil, "etcd to serve on")
		w.boot(ms...)
		w.awaitStored(w.writeThrough(ms[0]), w.store)
		w.expect(locked(w, func() bool { return ms[0].etcd == before }), "the next agent to adopt it")
	}}.run(t)
}
