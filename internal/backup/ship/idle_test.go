package ship

import (
	"testing"
	"time"
)

// serveSnapshots takes the snapshots that shippers ask for during a minute without writes, and counts them.
func (w *world) serveSnapshots(take func()) (n int) {
	for range 12 {
		w.pass(5 * time.Second)
		for _, m := range w.nodes {
			if m.stop != nil && m.Report().WantsFull {
				take()
				n++
				break
			}
		}
	}
	return n
}

// TestIdleKeepsChain: new members cannot compare their WAL with the last segment. That costs no
// chain while everything is stored, and one snapshot after the next write.
func TestIdleKeepsChain(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(5, 100)
		w.pass(time.Second)
		for _, m := range w.nodes {
			m.end()
			m.create(w.last - 1)
		}
		w.last--
		w.put(1, 100)
		for _, m := range w.nodes {
			m.start()
		}
		if n := w.serveSnapshots(w.full); n != 0 {
			t.Errorf("an idle cluster asked for %d snapshots", n)
		}
		w.wantStored(1)

		w.put(1, 100)
		if n := w.serveSnapshots(w.full); n != 1 {
			t.Errorf("after a write, it asked for %d snapshots", n)
		}
		w.put(1, 100)
		w.pass(5 * time.Second)
		w.wantStored(2)
	})
}

// TestCutOffKeepsChain: a member without a leader hears from nobody who could continue the chain.
// That does not show that nobody can.
func TestCutOffKeepsChain(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(5, 100)
		w.pass(time.Second)
		w.nodes[0].end()
		w.nodes[2].end()
		b := w.nodes[1]
		w.put(3, 100)
		b.create(w.last)
		b.leaderless = true
		w.put(1, 100)
		w.pass(time.Minute)

		b.leaderless = false
		w.nodes[0].start()
		w.nodes[2].start()
		w.pass(10 * time.Second)
		w.wantStored(1)
	})
}

// TestIdleLostHistory: one snapshot replaces a history that the store has lost, without a write.
func TestIdleLostHistory(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.put(5, 100)
		w.full()
		w.backup.History, w.historyLost = 1, true // its manifest can be read, but not used
		n := w.serveSnapshots(func() {
			w.full()
			w.backup.Key += "-again"
			w.must(w.store.Put(w.t.Context(), w.backup.Key, nil))
			w.backup.History, w.historyLost = 1, false
		})
		if n != 1 {
			t.Errorf("it asked for %d snapshots", n)
		}
		w.wantNothingUnshipped()
	})
}
