//go:build integration

package agents

import (
	"bytes"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var ownedSchedules = flag.Int("agents.owned", 10, "how many random schedules to play with --backup-only")

func (w *world) uninstall(ms ...*machine) {
	w.with(func() { w.owner.withoutAgent = ms })
	w.killAgent(ms...)
}

func (w *world) journals(text string) {
	w.await(patience, "the journal has "+text, func() bool {
		for key, o := range w.copyOf(w.store) {
			if strings.Contains(key, "/journal/") && bytes.Contains(o.data, []byte(text)) {
				return true
			}
		}
		return false
	})
}

func TestBackupOnly(t *testing.T) {
	owned := setup{owned: true}
	runScenes(t, []scene{
		{name: "one agent follows three restores", setup: setup{owned: true, twoStores: true}, play: func(w *world, ms []*machine) {
			w.uninstall(ms[:2]...)
			for i, newID := range []bool{false, true, false} {
				w.owner.kept = append(w.owner.kept, w.backsUp())
				w.replaceOwned(newID)
				w.showsLostData(ms[2], []string{"history=1/0", "history=1/1", "history=2/0"}[i])
			}
		}},
		{name: "a restore at boot is no loss in the second store", setup: setup{owned: true, twoStores: true}, play: func(w *world, ms []*machine) {
			w.owner.kept = append(w.owner.kept, w.backsUp())
			w.powerOff(ms...)
			w.pass(2 * time.Second)
			w.boot(ms...)
			w.replaceOwned(false)
		}},
		{name: "a dead member is only journalled", setup: owned, play: func(w *world, ms []*machine) {
			w.uninstall(ms[0], ms[2])
			w.powerOff(ms[2])
			w.showsCode(ms[1], "voters_unhealthy")
			w.journals("RemoveMember{" + ms[2].name)
		}},
		{name: "a slow leader is only journalled", setup: owned, play: func(w *world, ms []*machine) {
			w.sicken("a slow disk", sickness{fsync: func() time.Duration { return 300 * time.Millisecond }}, ms[0])
			w.journals("TransferLeadership{")
			w.sicken("cured", sickness{}, ms[0])
		}},
		{name: "orders are refused without quorum too", setup: owned, play: func(w *world, ms []*machine) {
			w.isRefused("--backup-only", func() error { return w.roll(ms[0]) })
			w.isRefused("rewind --prefix", func() error { return w.rewind(ms[0], 2) })
			w.powerOff(ms[1:]...)
			w.showsCode(ms[0], "no_leader")
			w.pass(20 * time.Second)
			w.isRefused("backup export", func() error { return w.authorize(ms[0], lost(ms[1:]...)) })
		}},
	})
}

// TestBackupOnlySchedules plays the faults that an owner's restart loop survives, and restores.
func TestBackupOnlySchedules(t *testing.T) {
	t.Parallel()
	survived := []string{"slow store", "failing store", "store outage", "partition", "freeze", "etcd crash", "agent crash", "reboot", "swap-stores", "roll"}
	kinds := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !slices.Contains(survived, f.name) })
	kinds = append(kinds, fault{"restore", 20, func(s *storm, d dice) func() {
		s.replaceOwned(d.percent(50))
		return nil
	}}, fault{"rewind", 3, func(s *storm, d dice) func() {
		m := pick(d, s.members()...)
		s.later(0, func() error { return s.rewind(m, 2) })
		return nil
	}})
	for seed := *firstSeed; seed < *firstSeed+uint64(*ownedSchedules); seed++ {
		d := newDice(seed, 0)
		t.Run(fmt.Sprint(seed), scene{setup: setup{owned: true, twoStores: d.percent(40), logins: d.percent(30)}, play: func(w *world, ms []*machine) {
			s := storm{world: w}
			w.uninstall(d.shuffled(ms)[:d.IntN(len(ms))]...)
			w.owner.kept = append(w.owner.kept, w.backsUp())
			for range 2 + d.IntN(3) {
				f := drawFault(d, kinds)
				s.announce(f)
				undo := f.begin(&s, newDice(d.Uint64(), 2))
				if w.pass(d.between(time.Second, 25*time.Second)); undo != nil && d.percent(50) {
					undo()
				}
			}
			s.commands.Wait()
		}}.run)
	}
}
