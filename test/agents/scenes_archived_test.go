//go:build integration

package agents

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/page"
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

func TestArchivedBackups(t *testing.T) {
	older := func(w *world, ms []*machine) {
		w.takesSnapshots(ms[0], 2)
		old := w.backupObjects()
		w.awaitStored(w.writeThrough(ms[0]), w.store)
		w.takesSnapshots(ms[0], 1)
		w.awaitStored(w.writeThrough(ms[0]), w.store)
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
	runScenes(t, []scene{
		{name: "older ones block nothing", setup: setup{idle: true}, epochs: 2, play: older},
		{name: "nor with signatures and two stores", setup: setup{idle: true, signed: true, twoStores: true}, epochs: 2, play: older},
		{name: "a recovery names the newest", setup: setup{idle: true}, epochs: 2, play: func(w *world, ms []*machine) {
			last := w.writeThrough(ms[0])
			w.awaitStored(last, w.store)
			w.archive(slices.DeleteFunc(w.backupObjects(), func(key string) bool { return !strings.HasSuffix(key, ".zst") }))
			w.reinstall(ms...)
			w.shows(ms[0], "the store's error", func(s control.Status) bool {
				all := page.Explain(s)
				return len(all) > 0 && strings.Contains(all[0].Next.Actions[0].Error, "archived") &&
					strings.Contains(ms[0].agent().Explain().Observation.StoreError, "archived")
			})
			w.archive(nil)
			w.servesEpoch(ms[0], 2)
			w.keeps(ms[0], last)
		}},
	})
}
