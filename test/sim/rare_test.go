package sim

import "testing"

// TestRareSchedules plays schedules beyond CI's range of seeds. A change to the simulator's
// random draws makes them other schedules, so each rule of the product also has a unit test.
func TestRareSchedules(t *testing.T) {
	for name, seed := range map[string]uint64{
		"an adopted member loses its start record and its disk":         6520,
		"a member is replaced while its upgrade fails":                  13890,
		"a late initial member has a much newer etcd":                   14735,
		"the only voter restarts after a recovery":                      17091,
		"a survivor gets a write after the bootstrap record":            firstSplitSeed + 514,
		"a backup arrives while an earlier release recovers":            firstSplitSeed + 2443,
		"a takeover replaces the epoch that had the quarantined writes": firstRegionSeed + 299,
	} {
		if r := Run(seed, nil); r.Broken != "" {
			t.Errorf("%s (seed %d): %s", name, seed, r.Broken)
		}
	}
	t.Run("a reverted member takes a backup while it catches up", func(t *testing.T) { playDisks(t, 25, 3, 1, revertDisks) })
	t.Run("all disks are reverted, and one has more", func(t *testing.T) { playDisks(t, 5, 3, 3, revertDisks) })
}
