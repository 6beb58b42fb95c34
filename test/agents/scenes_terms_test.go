//go:build integration

package agents

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// An idle cluster elects leaders, which adds entries but no writes, so the store shows nothing of it.
// Two disks are then reverted to before those elections, and serve while the third machine is off.
func TestRevertedPastElections(t *testing.T) {
	runScenes(t, []scene{
		{name: "the term repeats", setup: setup{idle: true}, epochs: 1, play: repeatedTerm(false)},
		{name: "the term repeats, and the clients stop", setup: setup{idle: true}, epochs: 1, play: repeatedTerm(true)},
		{name: "the third disk has a later term", setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
			first := revertPastElections(w, ms, 2)
			w.setIdle(w.production, false)
			w.pass(10 * time.Second)
			term := locked(w, func() uint64 { return ms[0].etcd.header().RaftTerm })
			w.boot(ms[2])
			w.rejoinsWith(ms[2], first)
			w.expect(locked(w, func() bool { return ms[0].etcd.header().RaftTerm == term }), "that it has caused no election")
		}},
	})
}

// The third member's log is the stored one. It returns while no snapshot can begin a new history,
// and Raft gives it entries that both sides then have.
func TestAbandonedHistoryEnds(t *testing.T) {
	runScenes(t, []scene{
		{name: "the leader's agent restarts", setup: setup{idle: true}, epochs: 1, play: abandoned(func(w *world, leader, _ *machine) {
			w.killAgent(leader)
			w.boot(leader)
		})},
		{name: "leadership moves", setup: setup{idle: true}, epochs: 1, play: abandoned(func(w *world, _, other *machine) { w.makeLeader(other) })},
	})
}

func abandoned(meanwhile func(w *world, leader, other *machine)) func(w *world, ms []*machine) {
	return func(w *world, ms []*machine) {
		abandonInRepeatedTerm(w, ms)
		before := w.segments()
		w.setIdle(w.production, false)
		w.boot(ms[2])
		w.pass(10 * time.Second)
		meanwhile(w, ms[0], ms[1])
		w.pass(10 * time.Second)
		w.expect(w.segments() == before, "that nobody adds to the abandoned history")

		w.setLink(w.store, link{}, ms...)
		w.showsHistory(ms[0], 1)
		w.awaitStored(w.writeThrough(ms[0]), w.store)
	}
}

// The third member has returned before the new history's snapshot, so it has that snapshot's last
// entries, but other keys and revisions. Paused maintenance keeps it from being replaced.
func TestMixedLogAddsNothing(t *testing.T) {
	runScenes(t, []scene{
		{name: "it has missed the comparison of key hashes", setup: setup{idle: true}, epochs: 1, play: mixedLog(false)},
		{name: "the pause is older than the revert", setup: setup{idle: true}, epochs: 1, play: mixedLog(true)},
		{name: "a spare remembers a comparison from before the revert", setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
			spare := w.add(w.production)
			w.boot(spare)
			w.await(patience, "the spare hears of a comparison", func() bool {
				a := spare.agent()
				return a != nil && a.Explain().Observation.Care.Hashes != nil
			})
			w.isolate(spare)
			first := revertInRepeatedTerm(w, ms)
			w.reconnect(spare)
			w.pass(3 * time.Second)
			w.setLink(w.store, link{fault: noSnapshots}, ms...)
			w.showsLoss(ms[0])
			w.setIdle(w.production, false)
			w.boot(ms[2])
			w.pass(10 * time.Second)
			w.setLink(w.store, link{}, ms...)
			w.showsHistory(ms[0], 1)
			w.await(patience, "it stops serving other data", func() bool { return w.write(ms[2]) == nil || w.servesWrite(ms[2], first) })
		}},
	})
}

func mixedLog(pausedBefore bool) func(w *world, ms []*machine) {
	return func(w *world, ms []*machine) {
		leader, mixed := ms[0], ms[2]
		if pausedBefore {
			w.insists(func() error { return w.pause(leader) })
		}
		first := abandonInRepeatedTerm(w, ms)
		w.insists(func() error { return w.pause(leader) })
		w.setIdle(w.production, false)
		w.boot(mixed)
		w.pass(10 * time.Second)
		w.setLink(w.store, link{}, ms...)
		w.insists(func() error { // a pause holds back the snapshot that the leader would take
			_, err := w.backup(leader)
			return err
		})
		w.showsHistory(leader, 1)
		w.keeps(mixed, w.writeThrough(mixed))
		w.expect(!w.servesWrite(mixed, first), "that Raft does not notice the other entries")

		w.setLink(w.store, link{fault: fails}, ms[:2]...)
		w.pass(time.Second)
		before := w.segments()
		w.pass(30 * time.Second)
		w.expect(w.segments() == before, "that it ships nothing")

		w.setLink(w.store, link{}, ms...)
		w.insists(func() error { return w.resume(leader) })
		w.rejoinsWith(mixed, first)
		w.becomesWhole()
		w.setLink(w.store, link{fault: fails}, ms[:2]...)
		w.awaitStored(w.writeThrough(leader), w.store)
	}
}

// abandonInRepeatedTerm leaves the last machine off with the stored log. The others have used its
// last term again, and have reported the loss, but cannot upload a snapshot. It returns their first write.
func abandonInRepeatedTerm(w *world, ms []*machine) *write {
	first := revertInRepeatedTerm(w, ms)
	before := w.segments()
	w.setLink(w.store, link{fault: noSnapshots}, ms...)
	w.showsLoss(ms[0])
	w.expect(w.segments() == before, "that the reverted members ship nothing")
	return first
}

// revertInRepeatedTerm is the part of it in which the store fails, so that nobody knows of the revert.
func revertInRepeatedTerm(w *world, ms []*machine) *write {
	old, reverted := w.image(ms...), ms[:2]
	term := nextTerm(w, ms[0])
	w.electIn(term, old, ms)
	w.awaitStored(w.writeThrough(ms[0]), w.store)
	w.powerOff(ms...)
	w.setLink(w.store, link{fault: fails}, ms...)
	w.electIn(term, old, reverted)
	first := w.writeThrough(ms[0])
	for range 30 {
		w.writeThrough(ms[0])
	}
	w.makeLeader(ms[0])
	return first
}

func (w *world) segments() int {
	return len(locked(w, func() []string { return w.store.keys(clusterName + "/log/") }))
}

func (w *world) showsHistory(m *machine, h cluster.History) {
	w.shows(m, fmt.Sprint("history ", h), func(s control.Status) bool { return s.Backup != nil && s.Backup.History == h })
}

// repeatedTerm: Raft takes the third log for the same as the others', although it lacks their first writes.
func repeatedTerm(idle bool) func(w *world, ms []*machine) {
	return func(w *world, ms []*machine) {
		first, away := revertPastElections(w, ms, 1), ms[2]
		w.setIdle(w.production, idle)
		w.pass(10 * time.Second)
		w.boot(away)
		w.decides("serving_voter", away)
		w.expect(!w.servesWrite(away, first), "that Raft does not notice the other entries")
		w.rejoinsWith(away, first)
	}
}

// revertPastElections leaves the last machine off, after so many elections. The others have had one,
// and have acknowledged more writes than its log has entries. It returns the first of those writes.
func revertPastElections(w *world, ms []*machine, elections int) *write {
	old, reverted := w.image(ms...), ms[:2]
	next := nextTerm(w, ms[0])
	w.electIn(next, old, ms)
	for range elections - 1 {
		w.powerOff(ms...)
		w.bootAndElect(ms)
	}
	w.powerOff(ms...)
	w.electIn(next, old, reverted)
	first := w.writeThrough(reverted[0])
	for range 30 {
		w.writeThrough(reverted[0])
	}
	return first
}

func nextTerm(w *world, m *machine) uint64 {
	return locked(w, func() uint64 { return m.etcd.header().RaftTerm }) + 1
}

// electIn boots the machines from the images until they serve in that term.
func (w *world) electIn(term uint64, from images, ms []*machine) {
	w.await(10*patience, "an election without a split vote", func() bool {
		w.powerOff(ms...)
		w.revert(from, ms...)
		return w.bootAndElect(ms) == term
	})
}

// bootAndElect returns the term in which the machines serve.
func (w *world) bootAndElect(ms []*machine) uint64 {
	w.boot(ms...)
	for _, m := range ms {
		w.await(patience, m.label+" serves", func() bool { return locked(w, func() bool { return m.etcd.runs() && m.etcd.serves }) })
	}
	w.pass(2 * time.Second)
	return locked(w, func() uint64 { return ms[0].etcd.header().RaftTerm })
}

func (w *world) servesWrite(m *machine, x *write) bool {
	return locked(w, func() bool { return m.etcd.runs() && m.etcd.db.has(x.key) })
}

func (w *world) rejoinsWith(m *machine, x *write) {
	w.await(time.Minute, m.label+" joins again with the others' data", func() bool { return w.servesWrite(m, x) })
}
