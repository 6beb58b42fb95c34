//go:build integration

package agents

import (
	"slices"
	"testing"
	"time"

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
	runScenes(t, slices.Concat(afterAWeek(agedstore.Packed, reverts, recoveries), afterAWeek(agedstore.Unpacked, reverts[:1], late, recoveries), behindMarkers()))
}

// behindMarkers boots copies of all disks beside a cluster whose bucket has a million delete markers.
// Only the log shows that they are behind.
func behindMarkers() (scenes []scene) {
	for _, s := range []setup{
		{past: versionedWeek(agedstore.Current), signed: true},
		{past: versionedWeek(agedstore.Stale)},
		{past: versionedWeek(agedstore.Missing), signed: true},
	} {
		scenes = append(scenes, scene{name: s.past.String() + "/copies boot elsewhere", setup: s, epochs: 1, play: func(w *world, ms []*machine) {
			w.staysStopped(w.bootDuplicates(w.outdatedImages(ms), false))
			markers := locked(w, func() int { return w.store.mostMarkers })
			w.expect(markers <= fewMarkers, "no long listing, but one passed %d delete markers", markers)
		}})
	}
	return scenes
}

// outdatedImages returns images from before a write that the store holds.
func (w *world) outdatedImages(ms []*machine) images {
	old := w.image(ms...)
	w.awaitStored(w.writeThrough(ms[0]), w.store)
	return old
}

// TestSlowListing boots members while the store answers every request at once, except a listing of the log.
func TestSlowListing(t *testing.T) {
	slowLog := func(w *world, d time.Duration) {
		w.change("a listing of the log takes "+d.String(), func() { w.store.logListing = d })
	}
	runScenes(t, []scene{
		{name: "copies wait for it", epochs: 1, play: func(w *world, ms []*machine) {
			old := w.outdatedImages(ms)
			slowLog(w, 6*time.Second)
			w.staysStopped(w.bootDuplicates(old, false))
			slowLog(w, 0)
		}},
		{name: "it never ends, and a snapshot shows the copies", epochs: 1, play: func(w *world, ms []*machine) {
			old := w.outdatedImages(ms)
			w.takesSnapshots(ms[0], 1)
			slowLog(w, time.Hour)
			w.staysStopped(w.bootDuplicates(old, false))
			slowLog(w, 0)
		}},
		{name: "it never ends, and the cluster restarts", epochs: 1, play: func(w *world, ms []*machine) {
			w.powerOff(ms...)
			slowLog(w, time.Hour)
			w.boot(ms...)
			w.await(15*time.Second, "a write", func() bool { return w.write(ms[0]) != nil })
			slowLog(w, 0)
		}},
	})
}

func afterAWeek(layout agedstore.Layout, scenes ...[]scene) (aged []scene) {
	for _, s := range slices.Concat(scenes...) {
		s.name, s.past = string(layout)+"/"+s.name, agedstore.Past{Age: 7 * agedstore.Day, Layout: layout}
		aged = append(aged, s)
	}
	return aged
}
