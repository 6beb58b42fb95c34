package sim

import (
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// scene is a story that few random schedules reach. It begins with three new machines, and must
// take its course under every seed.
type scene struct {
	name   string
	adopts bool
	play   func(*World)
}

func TestScenes(t *testing.T) {
	for _, s := range []scene{
		{name: "an adopted member is given up on its own machine", adopts: true, play: adoptedGivenUp},
		{name: "a late initial member starts the others' etcd", play: lateInitialMember},
		{name: "one new machine lacks the backup's etcd", play: oneLacksTheEtcd},
		{name: "two new machines lack the backup's etcd", play: twoLackTheEtcd},
		{name: "the initial members lose the epoch's etcd", play: epochEtcdRemoved},
		{name: "the new etcd does not start on one member", play: failedUpgrade},
		{name: "a member is replaced before its upgrade is healthy", play: replacedOnTrial},
		{name: "a reverted member takes a backup while it catches up", play: laggingBackup},
		{name: "all disks are reverted to different moments", play: revertedToDifferentMoments},
	} {
		t.Run(s.name, func(t *testing.T) {
			for seed := range tier.Pick[uint64](2, 50) {
				s.run(t, seed+1)
			}
		})
	}
}

func (s scene) run(t *testing.T, seed uint64) {
	defer func() {
		if p := recover(); p != nil {
			t.Errorf("seed %d: %v", seed, p)
		}
	}()
	var trace io.Writer
	if *simSeed == seed {
		trace = os.Stdout
	}
	w := build(rand.New(rand.NewPCG(seed, 4)), trace, profile{machines: 3, size: 3, hasStore: true, authoritative: true,
		join: cluster.JoinReplace, autoRecover: true, backups: true, adopts: s.adopts})
	w.faults, w.lag, w.offers = faultRates{}, 0, releases[:1]
	s.play(w)
	w.becomesWell()
}

func (w *World) await(what string, done func() bool) {
	if !w.passUntil(2*time.Minute, done) {
		w.fail("timed out waiting for %s", what)
	}
}

// adoptedGivenUp loses every disk, two of them before an agent has seen their data.
func adoptedGivenUp(w *World) {
	w.crashAgents()
	w.await("a leader", func() bool { return w.keeping() != nil && w.truth.acks > 0 })
	ms := w.byLead()
	w.startAgent(ms[0])
	w.await("a backup", func() bool { return len(w.store.backups) > 0 })
	for _, m := range ms {
		w.wipe(m)
	}
	w.passFor(time.Minute)
	w.await("the refusal", func() bool { return ms[1].decides("adopted_data_missing") && ms[2].decides("adopted_data_missing") })
	w.operate()
	w.await("the next epoch", func() bool { return w.truth.ready[2] })
}

// lateInitialMember has a newer etcd by the time it starts, and at first hears no other agent.
func lateInitialMember(w *World) {
	w.await("the bootstrap record", func() bool { return w.truth.epoch == 1 })
	late := w.live[2]
	w.crashMachine(late)
	w.await("the stored member list", func() bool { return len(w.store.checkpoints) > 0 })
	late.image = releases
	for _, m := range w.live {
		w.cut[layerAgent][pair(late, m)] = true
	}
	w.powerOn(late)
	w.await("the survey", func() bool { return late.decides("startup_survey") })
	w.healNetwork()
	w.await("the start", func() bool { return late.decides("start_initial_member") && late.etcd != nil })
	if late.etcd.version != releases[0] {
		w.fail("%s starts etcd %s", late.name, late.etcd.version)
	}
}

func (w *World) orderUpgrade() {
	w.becomesWell()
	w.offers = releases
	order := cluster.Roll{Number: 1, ID: "1", Nonce: "1", Epoch: 1, State: cluster.RollOpen, Kind: cluster.RollUpgrade, To: releases[1]}
	if err := w.writeRoll(w.keeping().m, order); err != nil {
		w.fail("ordering the upgrade: %v", err)
	}
}

func failedUpgrade(w *World) {
	w.live[0].bad = releases[1]
	w.orderUpgrade()
	w.await("the rollback", func() bool { return w.reasons["roll: roll_back"] > 0 && w.reasons["roll: roll_member_failed"] > 0 })
}

// replacedOnTrial damages a member's data just after an upgrade has restarted it, so it rejoins on the old version.
func replacedOnTrial(w *World) {
	w.orderUpgrade()
	upgraded := func(m *machine) bool { return m.disk.rolled.Runs == releases[1] }
	w.await("the first restart", func() bool { return slices.ContainsFunc(w.live, upgraded) })
	m := w.live[slices.IndexFunc(w.live, upgraded)]
	w.damageDisk(m)
	w.await("the old version", func() bool { return m.etcd != nil && m.etcd.version == releases[0] && m.disk.rolled.Failed != nil })
}

// laggingBackup must not begin a new history.
func laggingBackup(w *World) {
	w.becomesWell()
	m := w.live[0]
	powerOffAndRevert(w, []*machine{m})
	for _, x := range w.live {
		w.powerOn(x)
	}
	w.lag = 1
	w.await("a leader", func() bool { return m.etcd != nil && w.leaderFor(m.etcd) != nil })
	_, lags := w.historyOf(m.disk.data)
	err := w.act(m, plan.TakeBackup{By: m.name})
	if b, _ := w.store.newestBackup(false); !lags || err != nil || b.History != 0 {
		w.fail("lags %v, history %d, error %v", lags, b.History, err)
	}
	w.lag = 0
}

// revertedToDifferentMoments must keep the writes that only the newest of the three disks holds.
func revertedToDifferentMoments(w *World) {
	w.becomesWell()
	older, newest := w.live[:2], w.live[2]
	saved := map[*machine]*disk{older[0]: older[0].disk.copy(), older[1]: older[1].disk.copy()}
	w.passFor(20 * time.Second)
	saved[newest] = newest.disk.copy()
	w.passFor(time.Minute)
	w.killAll()
	w.revertTo(saved)
	for _, m := range older {
		w.powerOn(m)
	}
	w.passFor(20 * time.Second)
	w.powerOn(newest)
	w.await("the next epoch", func() bool { return w.truth.epoch == 2 })
	if seed := w.truth.charters[2].Seed; seed.Survivor != newest.name {
		w.fail("the next epoch starts from %+v", seed)
	}
}
