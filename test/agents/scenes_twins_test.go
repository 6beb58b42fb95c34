//go:build integration

package agents

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// bootTwin starts another site's etcd and agents, with production's names, addresses, cluster ID and store.
func (w *world) bootTwin() []*machine {
	_, ms := w.found(group{config: w.production.config, prefix: w.production.prefix, role: unrelated, realm: 1}, w.production.size)
	w.boot(ms...)
	return ms
}

func (w *world) showsOthersBackups(text string, ms ...*machine) {
	for _, m := range ms {
		w.shows(m, "that the backups are another cluster's", func(s control.Status) bool {
			return s.Code == "not_backed_up" && strings.Contains(s.Reason, "another cluster's backups") && strings.Contains(s.Reason, text)
		})
	}
}

func (w *world) expectHistories(n int) {
	stored := w.copyOf(w.store).histories()
	w.expect(len(stored) == n, "%d stored histories, not %v", n, stored)
}

func TestBackupOnlyTwins(t *testing.T) {
	alone := setup{owned: true, size: 1}
	runScenes(t, []scene{
		{name: "a twin beside a busy cluster", setup: setup{owned: true, twoStores: true}, play: func(w *world, ms []*machine) {
			w.showsOthersBackups("still writes", w.bootTwin()...)
			w.expectHistories(1)
		}},
		{name: "a twin beside an idle cluster, which then reboots", setup: alone, play: func(w *world, ms []*machine) {
			w.setIdle(w.production, true)
			w.pass(5 * time.Second)
			w.showsOthersBackups("restart this agent", w.bootTwin()...)
			w.powerOff(ms...)
			w.pass(time.Minute)
			w.boot(ms...)
			w.expectHistories(1)
		}},
		{name: "a clone of the machine", setup: alone, play: func(w *world, ms []*machine) {
			images := w.image(ms...)
			w.backsUp()
			w.showsOthersBackups("still writes", w.bootDuplicates(images, false)...)
			w.expectHistories(1)
		}},
		{name: "a displaced cluster returns, and has lost nothing", setup: alone, play: func(w *world, ms []*machine) {
			w.owner.kept = append(w.owner.kept, w.backsUp())
			w.powerOff(ms...)
			twin := w.bootTwin()
			w.showsLostData(twin[0], "history=1/0")
			w.awaitStored(w.writeThrough(twin[0]), w.store)
			w.destroy(twin...)
			w.boot(ms...)
			s := w.shows(ms[0], "both losses", func(s control.Status) bool { return len(s.Losses) == 2 })
			w.expect(s.Losses[1].Cause == cluster.CauseRestore, "the twin's history not to count as lost data: %v", s.Losses)
		}},
		{name: "rebuilt machines follow, and report the lost data", setup: setup{owned: true}, play: func(w *world, ms []*machine) {
			w.owner.kept = append(w.owner.kept, w.backsUp())
			w.powerOff(ms...)
			w.wipe(ms...)
			w.replaceOwned(false)
			w.boot(ms...)
			for _, m := range ms {
				w.showsCode(m, "data_lost")
			}
			w.backsUp()
			w.expectHistories(2)
		}},
	})
}

// showsLostData waits for one unacknowledged loss, of that history.
func (w *world) showsLostData(m *machine, history string) {
	s := w.showsCode(m, "data_lost")
	w.expect(len(s.Losses) == 1 && s.Losses[0].Path == history && s.Losses[0].Cause == cluster.CauseDataLost, "the loss of %s, not %v", history, s.Losses)
}
