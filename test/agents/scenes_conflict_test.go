//go:build integration

package agents

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

// A member is removed, and its disk and another are reverted to before that. They serve while the
// third machine is off and the store fails. Each side then holds acknowledged writes that the other lacks.
func TestConflictingLogs(t *testing.T) {
	runScenes(t, []scene{
		{name: "the reverted side has written more", setup: setup{idle: true}, epochs: 2, allows: diverging(epochEnded, discarded), play: conflict(3, 30)},
		{name: "the other side has written more", setup: setup{idle: true}, epochs: 2, allows: diverging(epochEnded, discarded), play: conflict(30, 3)},
		{name: "the other reverted machine stays off", setup: setup{idle: true}, epochs: 2, allows: diverging(epochEnded, discarded), play: conflictBesideLoss},
	})
}

// conflict takes the number of writes before the revert, which no store gets, and after it.
func conflict(before, after int) func(w *world, ms []*machine) {
	return func(w *world, ms []*machine) {
		a, b, c := ms[0], ms[1], ms[2]
		givenUp, kept := diverge(w, ms, before, after)
		w.powerOff(a, c)
		w.boot(ms...)
		w.setIdle(w.production, false)
		endDeadlock(w, b, ms, givenUp, kept)
	}
}

// conflictBesideLoss: the leader's only follower is switched off. It might return, so no agent gives
// up the reads that still work. The operator then does what the manual says.
func conflictBesideLoss(w *world, ms []*machine) {
	a, b, c := ms[0], ms[1], ms[2]
	givenUp, kept := diverge(w, ms, 3, 30)
	w.boot(b)
	w.decides("etcd_backoff", c)
	w.powerOff(c)
	w.setIdle(w.production, false)
	w.pass(90 * time.Second)
	w.shows(a, "that no write commits", func(s control.Status) bool { return s.Code == "writes_stuck" })
	w.isRefused("has quorum", func() error { return w.recover(a, lost(c)) })

	w.killEtcd(a)
	w.recovers(a, lost(c))
	endDeadlock(w, b, ms[:2], givenUp, kept)
}

// diverge leaves the second machine off, and the first in the lead. It returns the last write of each side.
func diverge(w *world, ms []*machine, before, after int) (beforeRevert, afterRevert *write) {
	a, b, c := ms[0], ms[1], ms[2]
	writes := func(n int) (last *write) {
		for range n {
			last = w.writeThrough(a)
		}
		return last
	}
	old := w.image(ms...)
	w.mislead([]*machine{a, b}, omitted, c)
	w.await(patience, "the removal", func() bool { return locked(w, func() bool { return len(b.etcd.db.members) == 2 }) })
	w.setLink(w.store, link{fault: fails}, ms...)
	beforeRevert = writes(before)
	w.pass(time.Second)
	w.powerOff(ms...)
	w.correctDiscovery(ms...)

	w.revert(old, a, c)
	w.boot(a, c)
	w.makeLeader(a)
	afterRevert = writes(after)
	w.setLink(w.store, link{}, ms...)
	w.pass(15 * time.Second)
	return beforeRevert, afterRevert
}

// endDeadlock follows the advice of status. b holds the writes that are given up.
func endDeadlock(w *world, b *machine, ms []*machine, givenUp, kept *write) {
	w.await(2*patience, "a deadlock", func() bool { return !w.restartStuckLeader() && b.hasCode("members_deadlocked") })
	w.holdsBack(10*time.Second, "members_deadlocked", ms...)
	w.expect(!w.serves(), "no service")
	w.expect(w.followStatus(), "that status names a command that is accepted")
	w.servesEpoch(b, 2)
	w.keeps(b, kept)
	w.showsLoss(b)
	w.await(patience, "a report of the other side's writes", func() bool {
		w.readStatus()
		return locked(w, func() bool { return w.reported(*givenUp) || w.hintedAt(*givenUp) })
	})
}
