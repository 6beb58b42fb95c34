//go:build integration

package agents

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// Two disks are reverted while the store fails. They repeat the term of the third member, which is off.
func TestRepeatedTerm(t *testing.T) {
	runScenes(t, []scene{
		{name: "the third member is replaced", setup: setup{idle: true}, epochs: 1, allows: diverging(), play: func(w *world, ms []*machine) {
			first := revertInRepeatedTerm(w, ms)
			w.boot(ms[2])
			w.decides("serving_voter", ms[2])
			w.expect(!w.servesWrite(ms[2], first), "that Raft does not notice the other entries")
			w.setLink(w.store, link{}, ms...)
			w.rejoinsWith(ms[2], first)
		}},
		{name: "the third member continues the stored log first", setup: setup{idle: true}, epochs: 1, allows: diverging(), play: func(w *world, ms []*machine) {
			revertInRepeatedTerm(w, ms)
			w.setLink(w.store, link{}, ms[2])
			w.boot(ms[2])
			for range 2 {
				w.awaitStored(w.writeThrough(ms[2]), w.store)
			}
			w.setLink(w.store, link{}, ms...)
			w.showsLoss(ms[0])
			w.showsHistory(ms[0], 1)
		}},
	})
}

// The third member's log is the stored one. It returns while no snapshot can begin a new history,
// and Raft gives it entries that both sides then have.
func TestAbandonedHistoryEnds(t *testing.T) {
	runScenes(t, []scene{
		{name: "the leader's agent restarts", setup: setup{idle: true}, epochs: 1, allows: diverging(), play: abandoned(func(w *world, leader, _ *machine) {
			w.killAgent(leader)
			w.boot(leader)
		})},
		{name: "leadership moves", setup: setup{idle: true}, epochs: 1, allows: diverging(), play: abandoned(func(w *world, _, other *machine) { w.makeLeader(other) })},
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

func nextTerm(w *world, m *machine) uint64 {
	return locked(w, func() uint64 { return m.etcd.header().RaftTerm }) + 1
}

// electIn boots the machines from the images until they serve in that term. The store goes back
// too: it would show the term of a failed try, and the agents would begin a new epoch.
func (w *world) electIn(term uint64, from images, ms []*machine) {
	stored := w.copyOf(w.store)
	w.await(10*patience, "an election without a split vote", func() bool {
		w.powerOff(ms...)
		w.pass(baseLatency) // a request that was sent before arrives
		w.restore(w.store, stored)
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
