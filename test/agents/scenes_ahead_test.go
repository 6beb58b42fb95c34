package agents

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestRestoreDuringTheWait: the restore is done before the permit, and used only after it.
func TestRestoreDuringTheWait(t *testing.T) {
	long := setup{foundingWait: 30 * time.Second}
	runScenes(t, []scene{
		{name: "total loss", setup: long, epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			x := w.writeThrough(ms[0])
			w.awaitStored(x, w.store)
			w.reinstall(ms...)
			began := time.Now()
			w.restoresEarly(ms...)
			w.expect(time.Since(began) < w.production.foundingWait/2, "a restore before the planner's search")
			w.servesEpoch(ms[0], 2)
			w.keeps(ms[0], x)
			w.hasUsedEarlyRestore(ms...)
		}},
		{name: "survivor", setup: long, epochs: 2, play: func(w *world, ms []*machine) {
			w.cutStores(fails, ms...)
			x := w.writeThrough(ms[0])
			w.replace(ms[1:]...)
			w.cutStores(works, ms[0])
			w.restoresEarly(ms[0])
			w.servesEpoch(ms[0], 2)
			w.keeps(ms[0], x)
			w.hasUsedEarlyRestore(ms[0])
		}},
		{name: "a late veto discards it", setup: setup{foundingWait: 30 * time.Second, idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
			w.awaitStored(w.writeThrough(ms[0]), w.store)
			w.cutStores(fails, ms...)
			w.isolate(ms...)
			second := w.bootGroup(group{config: w.production.config, prefix: "d", role: drill}, 3)
			w.restoresEarly(second...)
			w.cutStores(works, ms...)
			for _, m := range second {
				w.decides("recovery_vetoed", m)
			}
			w.holdsBack(70*time.Second, "recovery_vetoed", second...) // the search is repeated after a minute
			for _, m := range second {
				w.expect(len(m.files("staging-*", "staged-*", "unpacked-*")) == 0, "that %s has kept nothing", m.label)
			}
		}},
		{name: "an agent that dies during it does not repeat it", setup: long, epochs: 2, play: func(w *world, ms []*machine) {
			x := w.writeThrough(ms[0])
			w.replace(ms[1:]...)
			w.restoresEarly(ms[0])
			w.powerOff(ms[0])
			w.boot(ms[0])
			w.servesEpoch(ms[0], 2)
			w.keeps(ms[0], x)
			w.expect(!w.hasLogged(ms[0], usesEarlyRestore), "a restore after the permit")
		}},
	})
}

const usesEarlyRestore = "using the data that was restored during the wait"

// restoresEarly waits until each machine has restored, while no epoch begins and nothing is staged.
func (w *world) restoresEarly(ms ...*machine) {
	for _, m := range ms {
		w.await(patience, m.label+" restores in advance", func() bool { return w.hasLogged(m, "restored into the scratch directory") })
		w.expect(w.epochs() == 1 && len(m.files("staging-ahead*")) == 1 && len(m.files("staged-*")) == 0, "only a scratch directory on %s", m.label)
	}
}

func (w *world) hasUsedEarlyRestore(ms ...*machine) {
	for _, m := range ms {
		w.await(patience, m.label+" uses and removes its scratch directory", func() bool {
			return w.hasLogged(m, usesEarlyRestore) && len(m.files("staging-*")) == 0
		})
	}
}

func (w *world) hasLogged(m *machine, text string) bool {
	for line := range strings.Lines(w.trace.String()) {
		if strings.Contains(line, text) && strings.Fields(line)[1] == m.label {
			return true
		}
	}
	return false
}

// files returns what matches the patterns in the machine's data directory.
func (m *machine) files(patterns ...string) (found []string) {
	for _, p := range patterns {
		more, _ := filepath.Glob(filepath.Join(m.dataDir(), p))
		found = append(found, more...)
	}
	return found
}
