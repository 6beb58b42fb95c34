package sim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// ruleCase is one known way to two clusters or a silent loss. It begins with three healthy members.
type ruleCase struct {
	name   string
	breaks int    // the rule that the release before claims breaks here
	shows  string // a reason that must occur with this release
	epoch  cluster.Epoch
	play   func(w *World, leader, second, third *machine)
}

var ruleCases = []ruleCase{
	{"second group beside an idle cluster", 1, "refuse: recovery_vetoed", 1, secondGroupAt("s", "10.9.0.")},
	{"second group with the same names and addresses", 1, "refuse: recovery_vetoed", 1, secondGroupAt("n", "10.0.0.")},
	{"survivor beside a busy quorum", 1, "claims: veto by a quorum", 1, func(w *World, _, _, m *machine) {
		w.strand(m, saidTerminated)
		w.passFor(time.Minute)
	}},
	{"one member of the quorum reaches the store", 1, "claims: veto by a quorum", 1, func(w *World, leader, _, m *machine) {
		w.cutStore(leader, true)
		w.strand(m, omitted)
		w.passFor(time.Minute)
	}},
	{"only a member of an earlier release reaches the store", 1, "refuse: claim_unanswerable", 1, func(w *World, leader, old, m *machine) {
		w.changeRelease(old, true)
		w.passFor(10 * time.Second)
		w.idle = true
		w.cutStore(leader, true)
		w.strand(m, saidTerminated)
		w.passFor(30 * time.Second)
	}},
	{"operator without the override", 1, "refuse: recovery_vetoed", 1, func(w *World, _, _, m *machine) {
		w.idle = true
		w.cutOff([]*machine{m})
		w.passFor(10 * time.Second)
		w.giveUpUnheard(m, false)
		w.passFor(time.Minute)
	}},
	{"told by an agent that discovery does not list", 2, "fence: told by an agent, without the store", 2, toldOf(2)},
	{"told by an agent of the epoch after next", 2, "fence: told by an agent, without the store", 3, toldOf(3)},
	{"reverted disk starts late", 3, "wait: disk_behind", 1, func(w *World, good, lagging, reverted *machine) {
		old := reverted.disk.copy()
		w.cutOff([]*machine{lagging})
		w.passFor(45 * time.Second)
		w.crashMachine(good)
		w.crashMachine(reverted)
		reverted.disk, old.reverted = old, true
		w.powerOn(reverted)
		w.passFor(3 * w.settings.FoundingWait)
		w.healNetwork()
		w.passFor(20 * time.Second)
	}},
	{"the node with lost writes is the last one left", 4, "refuse: loss_unacknowledged", 3, func(w *World, a, b, m *machine) {
		w.cutStore(a, true)
		w.cutStore(b, true)
		w.strand(m, saidTerminated)
		w.passUntil(time.Minute, func() bool { return w.truth.epoch == 2 })
		w.passFor(10 * time.Second)
		w.storeBack()
		w.healNetwork()
		w.correctDiscovery()
		w.becomesWell()
		w.passFor(35 * time.Second)
		for _, x := range []*machine{b, m} {
			w.wipe(x)
		}
		w.passFor(time.Minute)
	}},
}

func secondGroupAt(name, host string) func(*World, *machine, *machine, *machine) {
	return func(w *World, a, b, c *machine) {
		w.idle = true
		w.launchSecondGroup(name, host)
		w.passFor(30 * time.Second)
		for _, m := range []*machine{a, b, c} { // an outage is no reason to take over
			w.crashMachine(m)
		}
		w.passFor(30 * time.Second)
	}
}

// toldOf keeps the first epoch running without the store until other machines have reached epoch e.
func toldOf(e cluster.Epoch) func(*World, *machine, *machine, *machine) {
	return func(w *World, _, _, _ *machine) {
		old, spares := w.group(false), w.launchSpares(3)
		for _, m := range old {
			w.cutStore(m, true)
		}
		w.cutOff(spares)
		w.mislead(spares, old, saidTerminated)
		w.mislead(old, spares, omitted)
		w.passUntil(time.Minute, func() bool { return w.truth.ready[2] })
		w.mislead(spares, old, omitted)
		if e > 2 {
			w.passFor(10 * time.Second)
			for _, m := range spares {
				w.wipe(m)
			}
			w.passUntil(time.Minute, func() bool { return w.truth.ready[e] })
		}
		w.healNetwork()
		w.passFor(20 * time.Second)
	}
}

// strand cuts m off and tells it that the others are gone.
func (w *World) strand(m *machine, answer wrongAnswer) {
	w.mislead([]*machine{m}, w.cutOff([]*machine{m}), answer)
}

// TestRules plays each case twice. This release keeps the rules and heals. The release before
// claims breaks one, which shows that the invariant can fail.
func TestRules(t *testing.T) {
	for _, c := range ruleCases {
		t.Run(c.name, func(t *testing.T) {
			for seed := range tier.Pick[uint64](1, 20) {
				r := c.run(seed+1, 0)
				if r.Broken != "" || r.Reasons[c.shows] == 0 || r.Epochs != int(c.epoch) {
					t.Errorf("seed %d: epoch %d, want %d; %q occurs %d times; broken: %q", r.Seed, r.Epochs, c.epoch, c.shows, r.Reasons[c.shows], r.Broken)
				}
				if r := c.run(seed+1, c.breaks); !r.breaks(c.breaks) {
					t.Errorf("seed %d: the release before claims should break rule %d; broken: %q", r.Seed, c.breaks, r.Broken)
				}
			}
		})
	}
}

func (c ruleCase) run(seed uint64, legacyRule int) Result {
	var trace io.Writer
	if *simSeed == seed {
		trace = os.Stdout
	}
	w := build(rand.New(rand.NewPCG(seed, 4)), trace, profile{machines: 3, size: 3, hasStore: true, authoritative: true, join: cluster.JoinReplace,
		autoRecover: true, backups: true, wrongDiscovery: true, shipsLog: true, legacyRule: legacyRule})
	w.faults, w.lag = faultRates{}, 0
	return w.play(seed, func(w *World) {
		if !w.passUntil(time.Minute, func() bool { return w.notWell() == "" && w.truth.acks > 5 && len(w.store.backups) > 0 }) {
			w.fail("it never began: %s", w.notWell())
		}
		m := w.byLead()
		c.play(w, m[0], m[1], m[2])
	})
}

func (r Result) breaks(rule int) bool {
	return strings.HasPrefix(r.Broken, fmt.Sprintf("rule %d:", rule))
}

// TestSplitsBreakLegacy shows that the random schedules find the faults of the release before
// claims. It stops at the first, unless -sim.schedules asks for a count.
func TestSplitsBreakLegacy(t *testing.T) {
	for _, rule := range tier.Of([]int{1, 4}, []int{1, 2, 4}, []int{1, 2, 4}) { // rule 2 takes many schedules
		played, broken := 0, 0
		for played < *simSchedules || broken == 0 && played < 200 {
			seed := uint64(firstSplitSeed + played)
			if played++; newSplitWorld(seed, nil, rule).play(seed, (*World).splitStorm).breaks(rule) {
				broken++
			}
		}
		if t.Logf("rule %d is broken in %d of %d schedules", rule, broken, played); broken == 0 {
			t.Fail()
		}
	}
}
