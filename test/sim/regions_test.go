package sim

import (
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/tier"
)

// regionCase is one story with two stores. It begins with a healthy cluster and a current copy.
// The rules of regions_rules.go judge it, and the cluster must heal afterwards.
type regionCase struct {
	name   string
	size   int
	layout []int
	shows  []string // reasons that must occur
	play   func(w *World)
}

var regionCases = []regionCase{
	{"two of five survive, and the stores are swapped back", 5, []int{3, 2}, []string{"epoch: after a takeover, from a survivor", "takeover: swap-stores"}, func(w *World) {
		w.store.down = true
		w.stopRegion(0, false)
		w.takeOverIn(1)
		w.regionsReturn()
		w.regionsSettle()
		w.swapStores()
		w.expect("the first store has the role again", w.current() == &w.store)
	}},
	{"standbys wait for the operator", 3, []int{3, 3}, []string{"epoch: after a takeover, from a backup", "refuse: ledger_is_copy"}, func(w *World) {
		w.groupOnCopy()
		w.store.down = true
		w.stopRegion(0, true)
		w.mislead(w.inRegion(1), w.inRegion(0), saidTerminated)
		w.passFor(40 * time.Second)
		w.takeOverIn(1)
	}},
	{"a region returns with nothing", 3, []int{3, 3}, []string{"refuse: copy_has_cluster"}, func(w *World) {
		w.stopRegion(0, true)
		w.stopRegion(1, true)
		w.emptyStore(&w.store)
		w.regionsReturn()
		w.passFor(20 * time.Second)
	}},
	{"a quorum vetoes through the copy alone", 3, []int{3, 3}, []string{"copy: a veto", "refuse: recovery_vetoed", "takeover: vetoed"}, func(w *World) {
		w.strandStandbys()
		w.passFor(40 * time.Second)
		w.store.down = true
		w.passFor(5 * time.Second)
		w.expect("the command asks", w.orderTakeover(w.inRegion(1)[0], false))
		w.passFor(10 * time.Second)
		w.expect("no takeover", w.current() == &w.store)
	}},
	{"the last writes are only in the copy", 3, []int{3, 3}, []string{"copy: a recovery pulls later writes", "epoch: automatic, with two stores"}, func(w *World) {
		members, standbys := w.isolate(0, false, false)
		for _, m := range members {
			w.cutStore(m, true)
		}
		w.passFor(20 * time.Second)
		w.stopRegion(0, true)
		w.mislead(standbys, members, saidTerminated)
		w.passFor(40 * time.Second)
	}},
	{"the old region hears nothing of a takeover", 3, []int{3, 3}, []string{"refuse: copy_unanswered", "a superseded quorum acknowledges a write, with two stores"}, func(w *World) {
		old, _ := w.isolate(0, true, true)
		w.takeOverIn(1)
		for _, m := range old {
			w.wipe(m)
		}
		w.passFor(30 * time.Second)
	}},
	{"an overtaken epoch reaches only a newer agent", 3, []int{3, 3}, []string{"fence: epoch_overtaken"}, func(w *World) {
		w.twoSecondEpochs()
		w.healNetwork()
		w.passFor(30 * time.Second)
	}},
	{"an overtaken epoch reaches only the copy", 3, []int{3, 3}, []string{"fence: epoch_overtaken"}, func(w *World) {
		w.twoSecondEpochs()
		w.storesBack()
		w.passFor(30 * time.Second)
	}},
	{"overtaken data returns an epoch later", 3, []int{3, 3}, []string{"loss: reported"}, func(w *World) {
		w.twoSecondEpochs()
		w.stopRegion(0, false)
		w.passFor(time.Minute) // the new log grows longer than the overtaken one
		w.loseTwoAndRecover(1)
	}},
	{"an operator recovers in the former store", 5, []int{2, 3}, []string{"epoch: an operator's, in the former store", "fence: epoch_overtaken"}, func(w *World) {
		w.isolate(0, true, true)
		w.passFor(15 * time.Second)
		w.swapStores()
		w.recoverIn(0)
		w.regionsReturn()
		w.passFor(30 * time.Second)
	}},
}

func (w *World) expect(what string, holds bool) {
	if !holds {
		w.fail("expected: %s; %s", what, w.doing())
	}
}

// strandStandbys leaves the members only the copy, and tells the standbys that they are terminated.
func (w *World) strandStandbys() {
	members, standbys := w.isolate(0, false, false)
	w.mislead(standbys, members, saidTerminated)
	for _, m := range members {
		w.cutStore(m, true)
	}
}

// untilNextEpoch repeats a command until an epoch has begun, and lets that epoch store some writes.
func (w *World) untilNextEpoch(command func()) {
	for n, until := len(w.regions.lives), w.now+2*time.Minute; len(w.regions.lives) == n; w.passFor(8 * time.Second) {
		if w.now > until {
			w.fail("no epoch begins")
		}
		command()
	}
	w.passFor(25 * time.Second)
}

func (w *World) takeOverIn(region int) {
	w.untilNextEpoch(func() { w.orderTakeover(w.inRegion(region)[0], false) })
}

func (w *World) recoverIn(region int) {
	w.untilNextEpoch(func() { w.recoverOn(w.inRegion(region)[0]) })
}

func (w *World) loseTwoAndRecover(region int) {
	for _, m := range w.inRegion(region)[1:] {
		w.wipe(m)
	}
	w.recoverIn(region)
}

// twoSecondEpochs parts the regions and their stores. An operator then begins an epoch 2 on each side.
func (w *World) twoSecondEpochs() {
	w.isolate(0, true, true)
	w.loseTwoAndRecover(0)
	w.takeOverIn(1)
}

func TestRegions(t *testing.T) {
	for _, c := range regionCases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			for seed := range tier.Of[uint64](1, 3, 20) {
				r := c.run(seed + 1)
				missing := slices.DeleteFunc(slices.Clone(c.shows), func(reason string) bool { return r.Reasons[reason] > 0 })
				if r.Broken != "" || len(missing) > 0 {
					t.Errorf("seed %d: never occurs: %q; broken: %q", r.Seed, missing, r.Broken)
				}
			}
		})
	}
}

func (c regionCase) run(seed uint64) Result {
	var trace io.Writer
	if *simSeed == seed {
		trace = os.Stdout
	}
	w := buildRegions(rand.New(rand.NewPCG(seed, 5)), trace, c.size, c.layout, true)
	w.faults, w.lag = faultRates{}, 0
	return w.play(seed, func(w *World) {
		w.beginRegions()
		w.passFor(10 * time.Second)
		c.play(w)
		w.regionsReturn()
	})
}

// regionsCovered fails if the random schedules with regions never came to what they are there to prove.
func regionsCovered(t *testing.T, reasons map[string]int) {
	for _, want := range []string{
		"takeover: recover --from-copy",
		"takeover: swap-stores",
		"takeover: vetoed",
		"a takeover overrides a veto",
		"epoch: after a takeover, from a backup",
		"epoch: after a takeover, from a survivor",
		"epoch: automatic, with two stores",
		"epoch: overtaken",
		"copy: a veto",
		"copy: a recovery pulls later writes",
		"copy: a snapshot while the store is down",
		"region: a store is emptied",
		"refuse: copy_has_cluster",
		"refuse: copy_unanswered",
		"refuse: ledger_is_copy",
		"a quorum is superseded: it shares no store with the claimant",
		"a superseded quorum acknowledges a write, with two stores",
	} {
		if reasons[want] == 0 {
			t.Errorf("no schedule came to %q", want)
		}
	}
}
