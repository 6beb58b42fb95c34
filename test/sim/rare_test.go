package sim

import "testing"

// TestRareSchedules plays schedules beyond CI's range of seeds. A change to the simulator's
// random draws makes them other schedules, so each must still reach its situation. To find a new
// seed, run TestSim with -sim.find and a part of the situation's text.
func TestRareSchedules(t *testing.T) {
	for situation, seed := range map[string]uint64{
		rareAdoptedGivenUp:   22565,
		rareReplacedOnTrial:  13890,
		rareLateMember:       14735,
		rareOnlyVoter:        17091,
		rareWriteAfterRecord: firstRegionSeed + 6,
		rareLateBackup:       firstSplitSeed + 2443,
		rareRecheckedLoss:    firstRegionSeed + 299,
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
