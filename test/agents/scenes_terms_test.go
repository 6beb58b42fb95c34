//go:build integration

package agents

import (
	"testing"
	"time"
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
	next := locked(w, func() uint64 { return ms[0].etcd.header().RaftTerm }) + 1
	electIn := func(ms []*machine) {
		w.await(10*patience, "an election without a split vote", func() bool {
			w.powerOff(ms...)
			w.revert(old, ms...)
			return w.bootAndElect(ms) == next
		})
	}
	electIn(ms)
	for range elections - 1 {
		w.powerOff(ms...)
		w.bootAndElect(ms)
	}
	w.powerOff(ms...)
	electIn(reverted)
	first := w.writeThrough(reverted[0])
	for range 30 {
		w.writeThrough(reverted[0])
	}
	return first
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
