//go:build integration

package agents

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

func (w *world) showsNotice(m *machine, text string) {
	w.shows(m, text, func(s control.Status) bool {
		return slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return strings.Contains(strings.Join(n.Notices, " "), text) })
	})
}

// leadsWith restarts one agent with other settings, and makes its member the leader.
func (w *world) leadsWith(m *machine, change func(*config)) {
	w.reconfigure(change, m)
	w.pass(5 * time.Second)
	w.makeLeader(m)
}

func (w *world) keepsMembers(ms []*machine) {
	shrinks := w.until(25*time.Second, func() bool { return locked(w, func() bool { return len(ms[0].etcd.db.members) < len(ms) }) })
	w.expect(!shrinks, "that no member is removed")
}

func TestOneNodesSettings(t *testing.T) {
	idle := setup{idle: true}
	runScenes(t, []scene{
		{name: "size", setup: idle, epochs: 1, play: func(w *world, ms []*machine) {
			w.leadsWith(ms[0], func(c *config) { c.size = 1 })
			w.showsNotice(ms[1], "--size is 1 on "+ms[0].name+", but 3 on ")
			w.keepsMembers(ms)
			w.reconfigure(func(c *config) { c.size = 1 }, ms[1:]...)
			w.anyServesWithVoters(ms, 1)
		}},
		{name: "peers", setup: idle, epochs: 1, play: func(w *world, ms []*machine) {
			w.makeLeader(ms[0])
			w.mislead(ms[:1], omitted, ms[2])
			w.showsNotice(ms[1], "--peers lists "+ms[2].name+" on "+ms[1].name+", but not on "+ms[0].name)
			w.keepsMembers(ms)
		}},
		{name: "retention", setup: idle, epochs: 1, play: func(w *world, ms []*machine) {
			w.leadsWith(ms[0], func(c *config) { c.keep = 1 })
			w.showsNotice(ms[1], "--backup-keep is 1 on "+ms[0].name)
			w.takesSnapshots(ms[0], 4)
			w.pass(5 * time.Second)
			w.expect(len(w.snapshots()) >= 5, "that no snapshot is deleted")
			w.reconfigure(func(c *config) { c.keep = 1 }, ms[1:]...)
			w.pass(10 * time.Second)
			w.takesSnapshots(ms[0], 1)
			w.await(patience, "the deletion", func() bool { return len(w.snapshots()) <= 3 })
		}},
	})
}

func TestRollBesideSlowVoter(t *testing.T) {
	runScenes(t, []scene{{name: "it waits", setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
		w.makeLeader(ms[0])
		w.sicken("a slow disk", sickness{fsync: takes(2 * time.Second)}, ms[2])
		w.showsCode(ms[0], "voter_impaired")
		running := func() *server { return locked(w, func() *server { return ms[1].etcd }) }
		before := running()
		w.insists(func() error { return w.roll(ms[0]) })
		w.holdsBack(10*time.Second, "restart_voter_slow", ms[1])
		w.expect(running() == before, "that the good follower keeps running")
		w.sicken("cured", sickness{}, ms[2])
		w.await(patience, "its restart", func() bool { return running() != before })
	}}})
}

func TestOldImages(t *testing.T) {
	manual := setup{idle: true, manual: true}
	runScenes(t, []scene{
		{name: "boot while the original cannot veto", setup: manual, epochs: 1, play: func(w *world, ms []*machine) {
			old := w.image(ms...)
			w.awaitStored(w.writeThrough(ms[0]), w.store)
			w.cutStores(fails, ms...)
			copies := w.bootDuplicates(old, false)
			w.holdsBack(30*time.Second, "recovery_disabled", copies...)
			w.destroy(copies...)
			w.cutStores(works, ms...)
			w.pass(10 * time.Second)
			w.servesEpoch(ms[0], 1)
		}},
		{name: "replace the original, by the command in status", setup: manual, epochs: 2, play: func(w *world, ms []*machine) {
			_, later := w.revertPastWrite(ms)
			w.boot(ms...)
			w.holdsBack(15*time.Second, "recovery_disabled", ms...)
			w.expect(w.followStatus(), "a command in status")
			w.servesEpoch(ms[0], 2)
			w.keeps(ms[0], later)
		}},
		{name: "of an idle cluster store their position", setup: setup{idle: true}, epochs: 1, allows: []*limit{exactCopy, vagueLoss, lostWithDisks}, play: func(w *world, ms []*machine) {
			w.pass(90 * time.Second) // the leader's agent now reads the stored member list only rarely
			copies := w.bootDuplicates(w.image(ms...), false)
			for range 20 {
				w.writeThrough(copies[0])
			}
			w.makeLeader(copies[0])
			w.makeLeader(copies[1])
			w.awaitStored(w.writeThrough(copies[0]), w.store)
			w.pass(3 * time.Second)
			w.destroy(copies...)
			last := w.writeThrough(ms[0])
			w.showsHistory(ms[0], 1)
			w.pass(5 * time.Second)
			w.powerOff(ms...)
			w.boot(ms...)
			w.servesEpoch(ms[0], 1)
			w.keeps(ms[0], last)
		}},
	})
}
