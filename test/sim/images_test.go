package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestNewImages: each release of etcd comes with machines that have nothing else,
// one at a time in the place of an older one that ends. They all come to vote,
// also the first of a release that the members have yet to agree on.
func TestNewImages(t *testing.T) {
	for seed := range uint64(40) {
		for _, authoritative := range []bool{true, false} {
			if why := newImages(seed, authoritative); why != "" {
				t.Errorf("seed %d, authoritative %v: %s", seed, authoritative, why)
			}
		}
	}
}

func newImages(seed uint64, authoritative bool) (why string) {
	w := build(rand.New(rand.NewPCG(seed, 0x1a6e)), nil, profile{machines: 3, size: 3, hasStore: seed%2 == 0, authoritative: authoritative, join: cluster.JoinReplace})
	w.faults, w.lag, w.offers = faultRates{}, 0.1, releases[:1]
	defer func() {
		if v, ok := recover().(violation); ok {
			why = v.text
		}
	}()
	if !w.passUntil(3*time.Minute, func() bool { return w.notWell() == "" }) {
		return "it never began: " + w.notWell()
	}
	members := w.byLead()
	for _, release := range releases[1:] {
		for i, old := range members {
			m := w.newMachine(fmt.Sprintf("%s-%d", release, i), fmt.Sprintf("10.0.%d.%d", release.Minor, i+1))
			m.image = []cluster.Version{release}
			old.state = cluster.Terminating
			w.source.static = w.listMachines()
			w.recordSource()
			votes := func() bool { return m.etcd != nil && m.etcd.version == release && m.etcd.d.conf.votes(m.etcd.id()) }
			if !w.passUntil(time.Minute, votes) { // an entry in vain costs LearnerPatience, again and again
				return fmt.Sprintf("%s does not come to vote: %s", m.name, w.doing())
			}
			terminated.befall(w, affair{}, members, old)
			w.source.static = w.listMachines()
			w.recordSource()
			members[i] = m
		}
	}
	if !w.passUntil(2*time.Minute, func() bool { return w.notWell() == "" }) {
		return "not well: " + w.notWell()
	}
	return ""
}

// loseAllFor wipes every disk after a backup. The first n machines come back with only the newest release.
func (w *World) loseAllFor(n int) {
	w.becomesWell()
	w.await("a backup", func() bool { return len(w.store.backups) > 0 })
	for i, m := range w.live {
		if i < n {
			m.image = releases[2:]
		}
		w.wipe(m)
	}
}

// servesWithout checks that epoch 2 serves on a version while m waits, and then gives m every release.
func (w *World) servesWithout(m *machine, v cluster.Version) {
	w.await("the next epoch", func() bool { return w.truth.ready[2] })
	w.passFor(3 * time.Minute)
	if p := w.keeping(); p == nil || p.version != v || w.truth.epoch != 2 || !m.decides("no_joinable_version") {
		w.fail("epoch 2 does not serve on %s without %s: %s", v, m.name, w.doing())
	}
	m.image = releases
}

func oneLacksTheEtcd(w *World) {
	w.loseAllFor(1)
	w.servesWithout(w.live[0], releases[0])
}

func twoLackTheEtcd(w *World) {
	w.loseAllFor(2)
	w.servesWithout(w.live[2], releases[2])
}

// epochEtcdRemoved takes the binary away after the bootstrap record, and follows the advice in status.
func epochEtcdRemoved(w *World) {
	w.loseAllFor(0)
	w.await("the bootstrap record", func() bool { return w.truth.epoch == 2 })
	var names []string
	for _, m := range w.live {
		if m.disk.staged == nil && m.disk.data == nil {
			m.image, names = releases[2:], append(names, m.name)
		}
	}
	w.passFor(3 * time.Minute)
	for _, name := range names {
		if d := w.byName(name).agent.decision; d.Code != "epoch_etcd_missing" || !strings.Contains(d.Detail, "quorate recover --lost "+strings.Join(names, ",")) {
			w.fail("%s names no way out: %s", name, d)
		}
	}
	w.store.verdicts[2] = cluster.Verdict{Epoch: 2, Lost: names, By: "operator", At: zeroTime.Add(w.now)}
	w.await("the next epoch", func() bool { return w.truth.ready[3] })
	for _, m := range w.live {
		m.image = releases
	}
}
