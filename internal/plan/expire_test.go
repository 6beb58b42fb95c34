package plan

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

const aDay = 24 * time.Hour

var weekOfLog = Retention{Last: 10, Hourly: 24, Daily: 7, Weekly: 4, Window: 7 * aDay}

// failer is the part of testing.T that these checks use, so that TestMutants can run them too.
type failer interface {
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// ageing is a store that gets log and snapshots, and is pruned.
type ageing struct {
	Inventory
	head   cluster.Backup
	writes []cluster.Backup // one state of each stretch of log
	taken  int
	step   time.Duration // between two snapshots of run
}

func newAgeing() *ageing {
	a := &ageing{step: time.Hour, Inventory: Inventory{Now: noon}, head: cluster.Backup{Epoch: 1, Index: 1, Revision: 1}}
	a.newChain()
	return a
}

func (a *ageing) snapshot() {
	a.taken++
	a.head.Key, a.head.At = fmt.Sprintf("%05d", a.taken), a.Now
	a.Snapshots = append(a.Snapshots, a.head)
}

func (a *ageing) newChain() {
	a.snapshot()
	a.Chains = append(a.Chains, StoredChain{Epoch: a.head.Epoch, Number: a.head.History.FirstChain() + a.taken, First: a.head.Index + 1})
	a.write(time.Second, 1)
}

func (a *ageing) write(d time.Duration, entries int) {
	a.Now = a.Now.Add(d)
	a.head.Index, a.head.Revision, a.head.At = a.head.Index+uint64(entries), a.head.Revision+int64(entries), a.Now
	a.Chains[len(a.Chains)-1].Last = a.head.Index
	a.writes = append(a.writes, a.head)
}

func (a *ageing) prune(policy Retention) {
	e := Expire(a.Inventory, policy)
	for _, gone := range e.Snapshots {
		a.Snapshots = slices.DeleteFunc(a.Snapshots, func(b cluster.Backup) bool { return b.Key == gone.Key })
	}
	var left []StoredChain
	for i, c := range a.Chains {
		if !e.Chains[i].Whole {
			c.First = max(c.First, min(e.Chains[i].Through+1, c.Last))
			left = append(left, c)
		}
	}
	a.Chains = left
}

func (a *ageing) run(n, entries int) {
	for range n {
		a.write(a.step, entries)
		a.snapshot()
		a.prune(weekOfLog)
	}
}

// restores reports that a snapshot and one chain lead to a state.
func (a *ageing) restores(w cluster.Backup) bool {
	for i := range a.Snapshots {
		if b := &a.Snapshots[i]; b.Epoch == w.Epoch && b.History == w.History && b.Index < w.Index {
			for _, c := range a.Chains {
				if c.First <= b.Index+1 && w.Index <= c.Last && c.line() == (backupLine{w.Epoch, w.History}) {
					return true
				}
			}
		}
	}
	return false
}

// reach counts the newest writes that all restore.
func (a *ageing) reach() (n int) {
	for n < len(a.writes) && a.restores(a.writes[len(a.writes)-1-n]) {
		n++
	}
	return n
}

func (a *ageing) randomEvent(r *rand.Rand) {
	switch r.IntN(40) {
	case 0:
		a.head.Epoch, a.head.History, a.head.Index = a.head.Epoch+1, 0, 1
		a.newChain()
	case 1:
		a.head.History, a.head.Index = a.head.History+1, a.head.Index/2+1
		a.newChain()
	case 2, 3:
		gap := r.IntN(2) * 50
		a.head.Index, a.head.Revision = a.head.Index+uint64(gap), a.head.Revision+int64(gap)
		a.newChain()
	case 4:
		a.Now = a.Now.Add(time.Duration(r.IntN(80)) * time.Hour)
		a.snapshot()
	default:
		a.write(time.Duration(1+r.IntN(180))*time.Minute, 1+r.IntN(1000))
		a.snapshot()
	}
}

func TestWindowProperties(t *testing.T) { checkWindowProperties(t) }

func checkWindowProperties(t failer) {
	for seed := range uint64(16) {
		r, a, plain, full := rand.New(rand.NewPCG(seed, 0)), newAgeing(), newAgeing(), newAgeing()
		policy := Retention{Last: 1 + r.IntN(10), Hourly: r.IntN(3), Daily: r.IntN(8), Window: time.Duration(1+r.IntN(200)) * time.Hour}
		windowless := policy
		windowless.Window = 0
		for step := range uint64(150) {
			for _, each := range []*ageing{a, plain, full} {
				each.randomEvent(rand.New(rand.NewPCG(seed, step)))
			}
			dispensable := Dispensable(a.Snapshots, policy, a.Now)
			for _, b := range Expire(a.Inventory, policy).Snapshots {
				if !slices.Contains(dispensable, b) {
					t.Fatalf("seed %d, step %d: %s goes, and would count as vanished", seed, step, b.Key)
				}
			}
			full.Floor = full.Snapshots[r.IntN(len(full.Snapshots))]
			a.prune(policy)
			plain.prune(windowless)
			full.prune(policy)
			if step%5 > 0 {
				continue
			}
			for _, w := range a.writes {
				if a.Now.Sub(w.At) <= policy.Window && !a.restores(w) {
					t.Fatalf("seed %d, step %d: a write of %s ago is gone, with %+v", seed, step, a.Now.Sub(w.At), policy)
				}
				if plain.restores(w) && !full.restores(w) {
					t.Fatalf("seed %d, step %d: a full store keeps less than one without a window", seed, step)
				}
			}
		}
	}
}

func TestWindowStaysSmall(t *testing.T) { checkWindowStaysSmall(t) }

func checkWindowStaysSmall(t failer) {
	a := newAgeing()
	a.Snapshots[0].Name = "first"
	for range 35 {
		a.newChain()
		a.run(24, 72_000)
	}
	if len(a.Snapshots) > 44 || len(a.Chains) > 10 || a.reach() < 7*25 || a.reach() > 8*25+1 || a.Snapshots[0].Name != "first" {
		t.Errorf("%d snapshots from %q, %d chains, %d writes", len(a.Snapshots), a.Snapshots[0].Name, len(a.Chains), a.reach())
	}
}

func TestWindowBoundsAReplay(t *testing.T) { checkWindowBoundsAReplay(t) }

func checkWindowBoundsAReplay(t failer) {
	a := newAgeing()
	a.run(5*24, 1_000_000)
	for i, b := range a.Snapshots[1:] {
		if n := b.Index - a.Snapshots[i].Index; n > replayEntries || len(a.Snapshots) > 55 {
			t.Fatalf("%d entries before %s, one of %d snapshots", n, b.Key, len(a.Snapshots))
		}
	}
}

func TestWindowOfAFewHoursHasSteps(t *testing.T) { checkWindowOfAFewHoursHasSteps(t) }

func checkWindowOfAFewHoursHasSteps(t failer) {
	a, policy := newAgeing(), Retention{Last: 1, Window: 7 * aDay}
	for range 40 {
		a.write(time.Minute, 100)
		a.Chains[0].Size += 10 << 20
		a.snapshot()
		a.prune(policy)
	}
	if n := len(inWindow(a.Inventory, policy.Window)); n < 7 || n > 20 {
		t.Errorf("%d steps", n)
	}
}

func TestWindowAndWrongClocks(t *testing.T) { checkWindowAndWrongClocks(t) }

func checkWindowAndWrongClocks(t failer) {
	for _, jump := range []time.Duration{4 * aDay, 400 * aDay, -4 * aDay, -9000 * aDay} {
		for _, corrected := range []bool{false, true} {
			a := newAgeing()
			a.step = 6 * time.Hour
			a.run(10*4, 10)
			a.Now = a.Now.Add(jump)
			for step := range 30 * 4 {
				if a.prune(weekOfLog); corrected && step == 5 {
					a.Now = a.Now.Add(-jump)
				}
				if a.run(1, 10); a.reach() < 7*4 {
					t.Fatalf("jump %s, corrected %v: %d hours restore after %d", jump, corrected, 6*a.reach(), 6*step)
				}
			}
			if a.reach() > 9*4 {
				t.Errorf("jump %s, corrected %v: %d hours stay", jump, corrected, 6*a.reach())
			}
		}
	}
}

func TestUnreadManifestKeepsItsLog(t *testing.T) { checkUnreadManifestKeepsItsLog(t) }

func checkUnreadManifestKeepsItsLog(t failer) {
	a := newAgeing()
	a.run(3*24, 10)
	base := a.Snapshots[0]
	a.Snapshots, a.Unread = a.Snapshots[1:], []cluster.Backup{{Key: base.Key, Epoch: base.Epoch, Revision: base.Revision, At: base.At}}
	if a.run(24, 10); a.Chains[0].First != base.Index+1 {
		t.Errorf("the log begins at %d", a.Chains[0].First)
	}
	if a.run(6*24, 10); a.Chains[0].First == base.Index+1 {
		t.Errorf("it holds the log beyond the window")
	}
}

func TestPackable(t *testing.T) { checkPackable(t) }

func checkPackable(t failer) {
	at := snapshotOf
	all := []cluster.Backup{at("former", 1, 90, 2*aDay), at("stale", 2, 10, aDay), at("recent", 2, 20, 7*time.Hour), at("newest", 2, 30, 0)}
	fresh, untested := noon.Add(-unpackedFresh), noon.Add(-6*time.Hour)
	for _, row := range []struct {
		tested string
		epoch  cluster.Epoch
		want   PackBound
	}{
		{"stale recent", 2, PackBound{20, fresh}},
		{"stale", 2, PackBound{30, untested}},
		{"", 2, PackBound{30, untested}},
		{"former", 2, PackBound{30, untested}},
		{"recent", 1, PackBound{math.MaxUint64, fresh}},
		{"", 1, PackBound{90, untested}},
		{"recent", 3, PackBound{}},
	} {
		in, c := Inventory{Now: noon, Snapshots: all, Tested: strings.Fields(row.tested)}, StoredChain{Epoch: row.epoch, Number: 1}
		if got := Packable(in, weekOfLog, c); got != row.want || Packable(in, Retention{Last: 10}, c).Through > 0 {
			t.Errorf("%+v: got %+v", row, got)
		}
	}
	all[0].At = noon.Add(-time.Hour)
	if got := Packable(Inventory{Now: noon, Snapshots: all, Tested: []string{"former"}}, weekOfLog, StoredChain{Epoch: 2, Number: 1}); got != (PackBound{30, untested}) {
		t.Errorf("after a recent test of the former epoch: got %+v", got)
	}
}
