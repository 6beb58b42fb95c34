package sim

import (
	"slices"
	"testing"
	"time"
)

// TestRareSchedules plays schedules beyond CI's range of seeds. A change to the simulator's
// random draws makes them other schedules, so each must still reach its situation. To find a new
// seed, run TestSim with -sim.find and a part of the situation's text.
func TestRareSchedules(t *testing.T) {
	for situation, seed := range map[string]uint64{
		rareAdoptedGivenUp:   22565,
		rareLateMember:       14735,
		rareOnlyVoter:        17091,
		rareWriteAfterRecord: firstRegionSeed + 6,
		rareLateBackup:       firstSplitSeed + 2443,
		rareRecheckedLoss:    firstRegionSeed + 2056,
	} {
		if r := Run(seed, nil); r.Broken != "" || r.Reasons[situation] == 0 {
			t.Errorf("seed %d: %q occurs %d times; broken: %q", seed, situation, r.Reasons[situation], r.Broken)
		}
	}
	for situation, c := range map[string]struct {
		seed     uint64
		reverted int
	}{rareLaggingBackup: {25, 1}, rareNewestRevert: {5, 3}} {
		if playDisks(t, c.seed, 3, c.reverted, revertDisks)[situation] == 0 {
			t.Errorf("seed %d: %q never occurs", c.seed, situation)
		}
	}
}

// TestReplacedOnTrial is too rare for a search of seeds. A member's data is damaged just after an
// upgrade has restarted it, so it rejoins on the old version.
func TestReplacedOnTrial(t *testing.T) {
	reached := 0
	for seed := range uint64(6) {
		reached += playDisks(t, seed, 3, 0, damageOnTrial)[rareReplacedOnTrial]
	}
	if reached == 0 {
		t.Errorf("%q never occurs", rareReplacedOnTrial)
	}
}

func damageOnTrial(w *World, _ []*machine) {
	w.orderRoll()
	w.passUntil(time.Minute, func() bool {
		i := slices.IndexFunc(w.live, func(m *machine) bool { r := m.disk.rolled; return !r.Before.Zero() && r.Runs != r.Before && !r.Up })
		if i >= 0 {
			w.damageDisk(w.live[i])
		}
		return i >= 0
	})
}
