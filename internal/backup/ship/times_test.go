package ship

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
)

// sightings returns those of all stored segments.
func (w *world) sightings() (all chain.Sightings) {
	chains, err := chain.List(w.t.Context(), w.store, w.epoch)
	w.must(err)
	for n := range chains[0].Numbers() {
		h, _, err := chain.Reader{Objects: w.store, Codec: w.codec, Cluster: "test"}.Header(w.t.Context(), w.epoch, 1, n)
		w.must(err)
		all = append(all, h.Sightings()...)
	}
	slices.SortStableFunc(all, func(a, b chain.Sighting) int { return int(a.Index) - int(b.Index) })
	return all
}

// TestTimesAreTrue: whichever members and agents fail, one at a time, and however long the store is
// away, the log says nothing false about a write's time, and dates each write to within the tolerance.
// A write that waits through two outages may lack its time, if the store was back too briefly for every agent to retry.
func TestTimesAreTrue(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				dice, committed := rand.New(rand.NewPCG(seed, 0)), map[uint64]time.Time{}
				w.put(1, 10)
				w.full()
				w.pass(5 * time.Second)
				write := func(most int) {
					for range dice.IntN(most) {
						w.put(1, 10)
						committed[w.last] = time.Now()
						w.pass(time.Duration([]int{90, 400, 700, 12_000}[dice.IntN(16)/5]) * time.Millisecond)
					}
				}
				var returned time.Time
				excused := map[uint64]bool{}
				for range 12 {
					wasAway := w.store.refuse != nil
					w.store.refuse = []error{nil, errStore}[dice.IntN(2)]
					switch isAway := w.store.refuse != nil; {
					case wasAway && !isAway:
						returned = time.Now()
					case isAway && !wasAway && time.Since(returned) < retryMax+patience:
						for _, stored, _ := w.stored(); stored < w.last; stored++ {
							excused[stored+1] = true
						}
					}
					m, fault := w.nodes[dice.IntN(3)], dice.IntN(3)
					t.Logf("%s: store %v; %s %s", time.Now().Format("04:05.000"), w.store.refuse, m.name, []string{"stops", "is down", "is well"}[fault])
					switch fault {
					case 0:
						m.end()
						write(12)
						m.start()
					case 1:
						m.down = true
						write(12)
						m.down = false
					}
					w.pass(3 * time.Second)
					write(6)
				}
				w.store.refuse = nil
				w.pass(2 * time.Minute)
				w.wantStored(1)
				all := w.sightings()
				for _, s := range all {
					if next, has := committed[s.Index+1]; s.At.Before(committed[s.Index]) || has && s.Until.After(next) {
						t.Errorf("%+v: it was committed at %s, and the next entry at %s", s, committed[s.Index], next)
					}
				}
				for index := range committed {
					if from, to := all.Until(index-1), all[all.From(index)].At; to.Sub(from) > blindAfter && !excused[index] {
						t.Errorf("entry %d is only dated between %s and %s", index, from, to)
					}
				}
			})
		})
	}
}

// TestTail: the note says how long an idle cluster has been idle, but never covers a write that the store lacks.
func TestTail(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.nodes[0]
		w.full()
		w.pass(5 * time.Second)
		w.put(1, 10)
		w.pass(time.Hour)
		if tail := m.Tail(); tail.QuietAfter != w.last || time.Since(tail.QuietUntil) > time.Second {
			t.Errorf("after an idle hour: %+v", tail)
		}
		w.store.refuse = errStore
		written := time.Now()
		w.put(1, 10)
		w.pass(time.Minute)
		if tail := m.Tail(); tail.QuietAfter != w.last-1 || tail.QuietUntil.After(written) {
			t.Errorf("with a write of %s unshipped: %+v", written, tail)
		}
		w.store.refuse = nil
		w.pass(time.Minute)
		m.leaderless = true
		cutOff := time.Now()
		w.pass(time.Minute)
		if tail := m.Tail(); tail.QuietUntil.After(cutOff) {
			t.Errorf("cut off since %s: %+v", cutOff, tail)
		}
	})
}

// TestSegmentEndsAtAClockStep: no entry is dated after the end of its segment, although all wait for the store.
func TestSegmentEndsAtAClockStep(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.put(1, 10)
		w.full()
		w.pass(5 * time.Second)
		w.store.refuse = errStore
		for _, skew := range []time.Duration{0, 0, 0, -time.Hour, -time.Hour, 0, time.Hour, time.Hour, 0} {
			w.nodes[0].skew.Store(int64(skew))
			w.put(1, 10)
			w.pass(time.Second)
		}
		w.store.refuse = nil
		w.pass(time.Minute)
		w.wantStored(1)
		for n := range w.nodes[0].Report().End.Number {
			h, _, err := chain.Reader{Objects: w.store, Codec: w.codec, Cluster: "test"}.Header(w.t.Context(), w.epoch, 1, n+1)
			w.must(err)
			for _, s := range h.Times[h.Times.From(h.First):] {
				if s.At.After(h.To) {
					t.Errorf("segment %d ends at %s, and has %+v", h.Number, h.To, s)
				}
			}
		}
	})
}

// TestLastWritesAreDated: etcd commits a little more after its last answer. The agent that stops
// then dates those writes at once, however long the store takes.
func TestLastWritesAreDated(t *testing.T) {
	for wait := time.Duration(0); wait < 3*time.Second; wait += 300 * time.Millisecond {
		t.Run(wait.String(), func(t *testing.T) {
			inWorld(t, 1, func(w *world) {
				w.put(1, 10)
				w.full()
				w.pass(5 * time.Second)
				w.store.slow = 1400 * time.Millisecond
				for began := time.Now(); time.Since(began) <= wait; w.pass(300 * time.Millisecond) {
					w.put(1, 10)
				}
				w.nodes[0].down = true
				w.put(1, 10)
				w.pass(900 * time.Millisecond)
				stopped := time.Now()
				w.nodes[0].end()
				w.wantStored(1)
				if all := w.sightings(); all[all.From(w.last)].At.Sub(stopped) > time.Millisecond {
					t.Errorf("the agent stopped at %s, and the last write has %+v", stopped, all[all.From(w.last)])
				}
			})
		})
	}
}
