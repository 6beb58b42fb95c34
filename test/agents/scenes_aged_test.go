//go:build integration

package agents

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/testutil/agedstore"
)

// TestAgedStore plays reverts and recoveries after a week of writes.
func TestAgedStore(t *testing.T) {
	recoversFrom := func(survivors int) func(*world, []*machine) {
		return func(w *world, ms []*machine) {
			last := w.writeThrough(ms[0])
			w.awaitStored(last, w.store)
			w.reinstall(ms[survivors:]...)
			w.servesEpoch(ms[0], 2)
			w.keeps(ms[0], last)
		}
	}
	reverts, recoveries := revertedDisks(), []scene{
		{name: "every disk is lost", epochs: 2, allows: unshipped, play: recoversFrom(0)},
		{name: "two disks are lost", epochs: 2, play: recoversFrom(1)},
	}
	late := []scene{{name: "reverted disk starts late", epochs: 1, play: revertedDiskLate}}
	runScenes(t, slices.Concat(afterAWeek(agedstore.Packed, reverts, recoveries), afterAWeek(agedstore.Unpacked, reverts[:1], late, recoveries)))
}

func afterAWeek(layout agedstore.Layout, scenes ...[]scene) (aged []scene) {
	for _, s := range slices.Concat(scenes...) {
		s.name, s.past = string(layout)+"/"+s.name, agedstore.Past{Age: 7 * agedstore.Day, Layout: layout}
		aged = append(aged, s)
	}
	return aged
}
