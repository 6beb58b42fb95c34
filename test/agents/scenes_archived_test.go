//go:build integration

package agents

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
)

// archive makes those objects unreadable, and all others readable.
func (w *world) archive(keys []string) {
	w.change("the archived objects change", func() {
		w.store.archived = map[string]bool{}
		for _, key := range keys {
			w.store.archived[key] = true
		}
	})
}

func (w *world) backupObjects() []string {
	return locked(w, func() []string {
		return slices.Concat(w.store.keys(clusterName+"/backups/"), w.store.keys(clusterName+"/log/"))
	})
}

// awaitCopiedSnapshots waits until the second store has every snapshot that the store has.
func (w *world) awaitCopiedSnapshots() {
	w.await(patience, "the second store has every snapshot", func() bool {
		return locked(w, func() bool {
			copied := w.second.keys(clusterName + "/backups/")
			return !slices.ContainsFunc(w.store.keys(clusterName+"/backups/"), func(key string) bool { return !slices.Contains(copied, key) })
		})
	})
}

func TestArchivedBackups(t *testing.T) {
	older := func(w *world, ms []*machine) {
		w.takesSnapshots(ms[0], 2)
		old := w.backupObjects()
		w.awaitStored(w.writeThrough(ms[0]), w.store)
		w.takesSnapshots(ms[0], 1)
		w.awaitStored(w.writeThrough(ms[0]), w.store)
		if len(w.production.stores()) > 1 {
			w.awaitCopiedSnapshots() // a snapshot that is archived first has a scene of its own
		}
		w.archive(old)
		w.powerOff(ms...)
		w.boot(ms...)
		w.servesEpoch(ms[0], 1)
		w.takesSnapshots(ms[0], 2)
		last := w.writeThrough(ms[0])
		w.awaitStored(last, w.store)
		w.pass(30 * time.Second)
		w.shows(ms[1], "neither damage nor a loss", func(s control.Status) bool { return s.HealthyButForJobs() && !saysVanished(s) })
		w.reinstall(ms...)
		w.servesEpoch(ms[0], 2)
		w.keeps(ms[0], last)
		w.takesSnapshots(ms[0], 1)
		w.archive(nil)
	}
	newest := func(suffix string, readable time.Duration) func(*world, []*machine) {
		return func(w *world, ms []*machine) {
			w.takesSnapshots(ms[0], 1)
			w.awaitStored(w.writeThrough(ms[0]), w.store)
			w.powerOff(ms...)
			w.archive([]string{slices.Max(slices.DeleteFunc(w.backupObjects(), func(key string) bool { return !strings.HasSuffix(key, suffix) }))})
			w.boot(ms...)
			w.servesEpoch(ms[0], 1)
			if readable > 0 {
				w.pass(readable)
				w.archive(nil)
			}
			last := w.writeThrough(ms[0])
			w.awaitStored(last, w.store)
			w.pass(3 * time.Minute)
			w.shows(ms[1], "neither damage nor a loss", func(s control.Status) bool { return s.HealthyButForJobs() && !saysVanished(s) })
			w.reinstall(ms...)
			w.servesEpoch(ms[0], 2)
			w.keeps(ms[0], last)
			w.archive(nil)
		}
	}
	runScenes(t, []scene{
		{name: "older ones block nothing", setup: setup{idle: true}, epochs: 2, play: older},
		{name: "nor does the newest manifest after a restart", setup: setup{idle: true}, epochs: 2, play: newest(".json", 0)},
		{name: "nor does the last segment after a restart", setup: setup{idle: true}, epochs: 2, play: newest(".seg", 0)},
		{name: "nor a manifest that is soon readable again", setup: setup{idle: true}, epochs: 2, play: newest(".json", 3*time.Second)},
		{name: "nor with signatures and two stores", setup: setup{idle: true, signed: true, twoStores: true}, epochs: 2, play: older},
		{name: "a snapshot that is archived before it is copied", setup: setup{idle: true, twoStores: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.awaitStored(w.writeThrough(ms[0]), w.store, w.second)
			w.setDown(w.second, true)
			w.takesSnapshots(ms[0], 2)
			old := w.backupObjects()
			w.takesSnapshots(ms[0], 1)
			w.archive(old)
			w.setDown(w.second, false)

			namesTheCause := func(s control.Status) bool {
				return s.Code == "copy_behind" && strings.Contains(s.CopyBehind, "archived")
			}
			w.shows(ms[1], "why the second store is behind", namesTheCause)
			w.pass(5 * time.Minute)
			w.shows(ms[1], "why the second store is still behind", namesTheCause)
			w.takesSnapshots(ms[0], 1)
			newest := slices.Max(w.snapshots())
			w.await(patience, "the second store has the newest snapshot", func() bool {
				return locked(w, func() bool { return len(w.second.keys(newest)) > 0 })
			})
			w.awaitStored(w.writeThrough(ms[0]), w.second)

			w.archive(nil)
			w.awaitCopiedSnapshots()
			w.shows(ms[1], "that it is healthy", func(s control.Status) bool { return s.State == control.Healthy })
		}},
		{name: "the newest segment shows only until there is a newer one", setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.awaitStored(w.writeThrough(ms[0]), w.store)
			w.pass(90 * time.Second)
			w.archive(locked(w, func() []string { return w.store.keys(clusterName + "/log/") }))
			w.pass(3 * time.Minute)
			w.shows(ms[1], "the store's error", func(s control.Status) bool { return strings.Contains(s.Store, "archived") })

			w.awaitStored(w.writeThrough(ms[0]), w.store)
			w.shows(ms[1], "that the store works", control.Status.HealthyButForJobs)
			w.archive(nil)
		}},
		{name: "a recovery names the newest", setup: setup{idle: true}, epochs: 2, play: func(w *world, ms []*machine) {
			last := w.writeThrough(ms[0])
			w.awaitStored(last, w.store)
			w.archive(slices.DeleteFunc(w.backupObjects(), func(key string) bool { return !strings.HasSuffix(key, ".zst") }))
			w.reinstall(ms...)
			w.shows(ms[0], "the store's error", func(s control.Status) bool {
				all := status.Explain(s)
				return len(all) > 0 && strings.Contains(all[0].Next.Actions[0].Error, "archived") &&
					strings.Contains(ms[0].agent().Explain().Observation.StoreError, "archived")
			})
			w.archive(nil)
			w.servesEpoch(ms[0], 2)
			w.keeps(ms[0], last)
		}},
	})
}
