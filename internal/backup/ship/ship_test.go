package ship

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// TestOneShips: a follower ships, within the second; the others ask the store
// for nothing, and nobody does when nothing is written.
func TestOneShips(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.put(10, 10)
		w.full()
		w.pass(5 * time.Second)
		for range 20 {
			w.put(3, 100)
			w.pass(500 * time.Millisecond)
		}
		w.pass(500 * time.Millisecond)
		w.wantStored(1)
		if from, _, _ := w.stored(); from != 11 {
			t.Errorf("it begins at %d, want 11, behind the snapshot", from)
		}
		if got := w.shippers(); got != "b" {
			t.Errorf("%q ships, want b", got)
		}
		before, lists := w.requests()
		w.pass(time.Hour)
		if n, _ := w.requests(); n != before {
			t.Errorf("%d requests in an idle hour", n-before)
		}
		w.put(1, 10)
		w.pass(time.Second)
		w.wantStored(1)
		if n, _ := w.requests(); n != before+1 {
			t.Errorf("%d requests for one write, want 1", n-before)
		}
		if _, n := w.requests(); n != lists || n > 3 {
			t.Errorf("%d lists, %d before", n, lists)
		}
	})
}

// TestAbandonedHistory: a member that is shipping stops, although its log agrees with the stored one.
func TestAbandonedHistory(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.put(3, 10)
		w.pass(5 * time.Second)
		w.wantStored(1)
		end := w.last

		w.losses = []cluster.Loss{cluster.AbandonedHistory(w.epoch, 0, time.Now())}
		w.put(3, 10)
		w.pass(time.Minute)
		if _, to, _ := w.stored(); to != end {
			t.Errorf("the stored log ends at %d, want %d", to, end)
		}
	})
}

// TestLossWindow: every write is in the store one second after its commit, which is
// what the README promises for the loss of every disk. It reads the store, not the
// shipper's own metric.
func TestLossWindow(t *testing.T) {
	const (
		window = time.Second
		step   = 40 * time.Millisecond // writes fall at every phase of the polls
	)
	for name, every := range map[string]int{"steady writes": 1, "single writes": 28} {
		for _, upload := range []time.Duration{0, 300 * time.Millisecond} {
			t.Run(fmt.Sprintf("%s, uploads of %s", name, upload), func(t *testing.T) {
				inWorld(t, 3, func(w *world) {
					w.full()
					w.pass(5 * time.Second)
					w.store.slow = upload
					var committed []uint64 // the last index at each step
					var stored uint64
					for i := range 200 {
						if i%every == 0 {
							w.put(1, 10)
						}
						committed = append(committed, w.last)
						if then := i - int(window/step); then >= 0 && stored < committed[then] {
							if _, stored, _ = w.stored(); stored < committed[then] {
								w.t.Fatalf("entry %d was committed %s ago, and the store ends at %d", committed[then], window, stored)
							}
						}
						w.pass(step)
					}
				})
			})
		}
	}
}

// TestLongInterval: fewer segments, one shipper and no alarm; and nothing is left behind at a stop.
func TestLongInterval(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.pass(time.Second)
		w.delay = 29500 * time.Millisecond
		for _, m := range w.nodes {
			m.end()
			m.start()
		}
		w.full()
		w.pass(5 * time.Second)
		for range 100 {
			w.put(1, 10)
			w.pass(time.Second)
			if len(w.shippers()) != 1 || w.said.Len() > 0 {
				w.t.Fatalf("%q ship, and say %s", w.shippers(), &w.said)
			}
		}
		if _, segments := w.checks(); segments != 3 {
			w.t.Errorf("%d segments in 100 s, want 3", segments)
		}
		for _, m := range w.nodes {
			m.end()
		}
		w.wantStored(1)
	})
}

// TestNoFirstSnapshot: writes that wait too long for one are reported.
func TestNoFirstSnapshot(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.put(1, 10)
		for _, want := range []bool{false, true} {
			w.pass(firstSnapshotWithin * 2 / 3)
			if why := w.nodes[0].Report().Stopped; strings.Contains(why, "needs a new full snapshot") != want {
				w.t.Errorf("stopped: %q", why)
			}
		}
	})
}

// TestHarmlessWaits: what changes nothing is not shipped for its own sake.
func TestHarmlessWaits(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(1, 1)
		w.pass(time.Second)
		before, _ := w.requests()
		for range 60 {
			w.commit(request(t, &etcdserverpb.InternalRaftRequest{ID: 1, AuthUserList: &etcdserverpb.AuthUserListRequest{}}))
			w.pass(10 * time.Second)
			for _, m := range w.nodes {
				if age := m.Unshipped(time.Now()); age > 0 {
					t.Fatalf("%s says %s", m.name, age)
				}
			}
		}
		if n, _ := w.requests(); n != before {
			t.Errorf("%d requests in ten minutes", n-before)
		}
		w.put(1, 1)
		w.pass(time.Second)
		w.wantStored(1)
	})
}

// TestTakeOver: whatever ends the one who ships, another goes on, in the same
// chain and without a LIST.
func TestTakeOver(t *testing.T) {
	for name, row := range map[string]struct {
		do     func(w *world, b *member)
		within time.Duration
		by     string
	}{
		"its agent ends":  {func(_ *world, b *member) { b.end() }, time.Second, "c"},
		"its etcd ends":   {func(_ *world, b *member) { b.down = true }, time.Second, "c"},
		"it leads":        {func(w *world, _ *member) { w.leader = 1 }, time.Second, "a"},
		"its store fails": {func(_ *world, b *member) { b.sick = errStore }, 5 * time.Second, "c"},
		// It comes back once the end has passed the hole.
		"its log has a hole":    {func(w *world, b *member) { w.put(3, 1); b.create(w.last) }, 5 * time.Second, "b"},
		"its log is unreadable": {func(_ *world, b *member) { _ = os.RemoveAll(b.walDir()) }, 5 * time.Second, "c"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				w.full()
				w.pass(5 * time.Second)
				w.put(5, 100)
				w.pass(time.Second)
				w.wantStored(1)
				_, lists := w.requests()
				row.do(w, w.nodes[1])
				w.put(5, 100)
				w.pass(row.within + time.Second)
				if _, to, chains := w.stored(); to != w.last || chains != 1 {
					t.Errorf("stored up to %d of %d in %d chains", to, w.last, chains)
				}
				w.put(5, 100)
				w.pass(time.Second)
				w.wantStored(1)
				if got := w.shippers(); got != row.by {
					t.Errorf("%q ships, want %s", got, row.by)
				}
				if _, n := w.requests(); n != lists {
					t.Errorf("%d lists", n-lists)
				}
			})
		})
	}
}

// TestLastOfAll: every agent ends, right after the first snapshot, and what was written
// since is in the store.
func TestLastOfAll(t *testing.T) {
	for name, passes := range map[string]time.Duration{"at once": 0, "a moment later": pollEvery + time.Millisecond, "the chain has begun": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				w.pass(5 * time.Second)
				w.full()
				w.put(5, 100)
				if passes > 0 {
					w.pass(passes)
				}
				for _, m := range w.nodes {
					m.end()
				}
				w.wantStored(1)
			})
		})
	}
}

// TestLastOfTheNext: who ships has ended, and the next one ends before it has asked the
// store where the log does.
func TestLastOfTheNext(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(5, 100)
		w.pass(time.Second)
		w.nodes[1].end()
		w.put(5, 100)
		w.store.refuse = errStore // it cannot ask yet
		w.pass(time.Second)
		w.store.refuse = nil
		for _, m := range w.nodes {
			m.end()
		}
		w.wantStored(1)
	})
}

// TestNewChain: when nobody's log goes on, or what is stored is damaged, a new
// chain begins, on a full snapshot that is asked for.
func TestNewChain(t *testing.T) {
	hole := func(w *world) {
		w.put(5, 10)
		for _, m := range w.nodes {
			m.create(w.last)
		}
		w.put(5, 10)
	}
	for name, do := range map[string]func(w *world){
		"every log has a hole": hole,
		"somebody says so":     func(w *world) { w.nodes[1].Restart("a proof failed", 0) },
		"a segment is missing, found at a start": func(w *world) {
			w.put(1, 1)
			w.pass(time.Second)
			w.must(w.store.Delete(context.Background(), chain.Key(1, 1, 2)))
			for _, m := range w.nodes {
				m.end()
			}
			for _, m := range w.nodes {
				m.start()
			}
		},
		"the last segment has gone": func(w *world) {
			w.must(w.store.Delete(context.Background(), chain.Key(1, 1, 3)))
			w.nodes[1].end()
		},
		"another wrote what does not fit": func(w *world) {
			w.must(w.store.Create(context.Background(), chain.Key(1, 1, 4), []byte("rubbish")))
			w.put(1, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				w.full()
				w.pass(5 * time.Second)
				for range 3 {
					w.put(5, 100)
					w.pass(time.Second)
				}
				w.wantStored(1)
				do(w)
				wanted := false
				for range 60 {
					w.put(1, 1)
					w.pass(time.Second)
					for _, m := range w.nodes {
						if m.stop != nil && m.Report().WantsFull {
							wanted = true
							w.full()
						}
					}
				}
				w.pass(2 * time.Second)
				w.wantStored(2)
				if strings.HasPrefix(name, "every") || strings.HasPrefix(name, "somebody") {
					if !wanted {
						t.Error("no full snapshot was asked for")
					}
				}
			})
		})
	}
}

// TestRestart: whoever finds the chain damaged says so, and whoever ships
// begins the new one on a snapshot of after that, not on the newest there is.
func TestRestart(t *testing.T) {
	for i := range 3 {
		inWorld(t, 3, func(w *world) {
			w.full()
			w.pass(5 * time.Second)
			w.put(5, 100)
			w.pass(time.Second)
			w.put(5, 100)
			w.pass(time.Second)
			w.wantStored(1)
			damaged := w.last
			w.nodes[i].Restart("a proof has failed", 0)
			w.pass(5 * time.Second)
			w.put(1, 1)
			w.pass(5 * time.Second)
			if _, _, chains := w.stored(); chains != 1 {
				t.Errorf("said by %s: a chain has begun on a snapshot of before", w.nodes[i].name)
			}
			wanted := false
			for _, m := range w.nodes {
				wanted = wanted || m.Report().WantsFull
				if m.Unshipped(time.Now()) == 0 {
					t.Errorf("%s calls it stored", m.name)
				}
			}
			if !wanted {
				t.Error("nobody wants a full snapshot")
			}
			w.full()
			w.put(1, 1)
			w.pass(15 * time.Second)
			w.wantStored(2)
			if from, _, _ := w.stored(); from <= damaged {
				t.Errorf("it begins at %d, and what was damaged ended at %d", from, damaged)
			}
		})
	}
}

// TestRestartBehindAHole: a chain that is given up, because an old copy of the store
// lacks some of it, is given up once: nobody gives the next one up for its sake.
func TestRestartBehindAHole(t *testing.T) {
	for i := range 3 {
		inWorld(t, 3, func(w *world) {
			w.full()
			w.pass(5 * time.Second)
			for range 3 {
				w.put(1, 1)
				w.pass(time.Second)
			}
			w.must(w.store.Delete(context.Background(), chain.Key(1, 1, 2)))
			w.nodes[i].Restart("the store lacks what was stored in it", 0)
			w.pass(5 * time.Second)
			w.full()
			w.put(1, 1)
			w.pass(15 * time.Second)
			for _, m := range w.nodes {
				if end := m.Report().End; end.Chain != 2 || end.Number == 0 {
					t.Errorf("said by %s, and %s is at segment %d of chain %d", w.nodes[i].name, m.name, end.Number, end.Chain)
				}
			}
		})
	}
}

// TestGrown: when there is much to replay a full snapshot is wanted, and the chain goes on.
func TestGrown(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		wants := func(want bool) {
			t.Helper()
			w.put(1, 100)
			w.pass(2 * time.Second)
			if got := w.nodes[1].Report().WantsFull; got != want || w.shippers() != "b" {
				t.Errorf("%s ships, and b wants a full snapshot: %v", w.shippers(), got)
			}
		}
		wants(false)
		w.nodes[1].growth.bytes = fullAfterBytes
		wants(true)
		w.full()
		wants(false)
		w.wantStored(1)
	})
}

// TestNewEpoch: another history has another log.
func TestNewEpoch(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(50, 10)
		w.pass(time.Second)
		w.epoch, w.last, w.rev = 2, 0, 0
		for _, m := range w.nodes {
			m.create(0)
		}
		w.put(5, 10)
		w.pass(5 * time.Second)
		if _, _, chains := w.stored(); chains != 0 {
			t.Errorf("epoch 2 has %d chains without a snapshot", chains)
		}
		w.full()
		w.put(5, 10)
		w.pass(3 * time.Second)
		w.wantStored(1)
	})
}

// TestManyFaults: agents, members and the store fail in every way and come
// back; the chain has no hole and no entry twice, and in the end it has all.
func TestManyFaults(t *testing.T) {
	for seed := range uint64(6) {
		inWorld(t, 3, func(w *world) {
			r := rand.New(rand.NewPCG(seed, 1))
			w.full()
			for range 150 {
				m := w.nodes[r.IntN(3)]
				switch r.IntN(12) {
				case 0:
					before := w.store.refuse
					w.store.refuse = errStore // it is killed, not ended
					m.end()
					w.store.refuse = before
				case 1, 2:
					if m.stop == nil {
						m.start()
					}
				case 3:
					m.down = !m.down
				case 4:
					w.leader = r.IntN(3)
				case 5:
					w.store.refuse, w.store.lie = nil, nil
					if r.IntN(2) == 0 {
						w.store.lie = errStore
					} else if r.IntN(2) == 0 {
						w.store.refuse = errStore
					}
				case 6:
					w.store.slow = time.Duration(r.IntN(4)) * time.Second
				case 7:
					m.sick = nil
					if r.IntN(3) == 0 {
						m.sick = errStore
					}
				}
				w.put(r.IntN(20), r.IntN(3000))
				w.pass(time.Duration(r.IntN(2000)) * time.Millisecond)
			}
			w.store.refuse, w.store.lie, w.store.slow = nil, nil, 0
			for _, m := range w.nodes {
				if m.down, m.sick = false, nil; m.stop == nil {
					m.start()
				}
			}
			w.pass(3 * time.Minute)
			if w.wantStored(1); t.Failed() {
				t.Fatalf("with seed %d", seed)
			}
		})
	}
}
