package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// hourOfLog is the size of an hour's log in these tests. It is small enough for a stretch to span a day.
const hourOfLog = 1000

// runSized is ageing.run with sizes. A snapshot is as large as so many tenths of an hour's log.
func (a *ageing) runSized(d time.Duration, tenths int64) {
	a.head.StoredSize = tenths * hourOfLog / 10
	for end := a.Now.Add(d); a.Now.Before(end); {
		a.write(a.step, int(a.step/time.Minute))
		a.snapshot()
		c := &a.Chains[0]
		c.Size = int64(c.Last-c.First+1) * hourOfLog / 60
		a.prune(weekOfLog)
	}
}

func TestSnapshotSpacing(t *testing.T) { checkSnapshotSpacing(t) }

// The snapshots beyond one a day take at most twice the log, and are as close together as that allows.
func checkSnapshotSpacing(t failer) {
	for _, row := range []struct {
		tenths    int64
		step, gap time.Duration
	}{
		{18, time.Hour, time.Hour}, {18, 61 * time.Minute, 61 * time.Minute}, {18, 30 * time.Minute, time.Hour},
		{30, time.Hour, 2 * time.Hour}, {60, time.Hour, 4 * time.Hour}, {130, time.Hour, 8 * time.Hour}, {200, time.Hour, 8 * time.Hour}, {500, time.Hour, aDay},
	} {
		a := newAgeing()
		a.step = row.step
		a.runSized(9*aDay, row.tenths)
		within := inWindow(a.Inventory, weekOfLog.Window)
		var widest time.Duration
		for i, b := range within[1:] {
			widest = max(widest, b.At.Sub(within[i].At))
		}
		needed := windowNeeds(a.Inventory, weekOfLog.Window)
		const daily = 9 // a week touches eight days, and the snapshot before it stays
		isTooLarge := row.gap < aDay && storedBytes(needed[daily:]) > 2*a.Chains[0].Size
		if widest != row.gap || isTooLarge {
			t.Errorf("%+v: %d snapshots, up to %s apart", row, len(needed), widest)
		}
	}
}

func TestThinningLeavesAPlaceToCut(t *testing.T) { checkThinningLeavesAPlaceToCut(t) }

// The window's first day is only a part of one. A full store must still be able to give up its daily limit.
func checkThinningLeavesAPlaceToCut(t failer) {
	a := newAgeing()
	a.runSized(7*aDay+9*time.Hour, 10)
	a.Inventory = WindowSteps(a.Inventory, weekOfLog)[len(spacings)-1].Apply(a.Inventory)
	a.prune(weekOfLog)
	a.Spacing, a.Starts = 0, nil
	var lost []float64
	for _, s := range WindowSteps(a.Inventory, weekOfLog) {
		lost = append(lost, s.Lost.Hours())
	}
	if got := fmt.Sprint(slices.Compact(lost)[:4]); got != "[0 3 24 27]" {
		t.Errorf("the first steps lose %s hours", got)
	}
}

func TestWindowSteps(t *testing.T) { checkAs(t, windowStepsRows(), askWindowSteps) }

// askWindowSteps prints each different step: the snapshots that go, and the hours before noon that are lost.
func askWindowSteps(p pruning) string {
	var lines []string
	for _, s := range WindowSteps(p.Inventory, p.policy) {
		line := snapshotKeys(Expire(s.Apply(p.Inventory), p.policy).Snapshots)
		if s.Lost > 0 {
			line += fmt.Sprintf(" %v-%v, %v of %v", noon.Sub(s.From).Hours(), noon.Sub(s.To).Hours(), s.Lost.Hours(), s.Of.Hours())
		}
		lines = append(lines, line)
	}
	return strings.Join(slices.Compact(lines), "; ")
}

func windowStepsRows() map[string]rowOf[pruning] {
	with := threeSnapshots
	sized := func(p *pruning) { p.Chains[0].Size = 1 }
	keepsAll := func(p *pruning) { p.policy.Hourly = 24 }
	log := func(all ...StoredChain) func(*pruning) { return func(p *pruning) { p.Chains = all } }
	older := func(p *pruning) { p.Snapshots = append(p.Snapshots, snapshotOf("old", 2, 5, 30*time.Hour)) }
	return map[string]rowOf[pruning]{
		"thinning loses nothing":               {with(sized), "[b]; [a b] 3-1, 2 of 2"},
		"snapshots stay without their log":     {with(keepsAll), "[]; [] 3-2, 1 of 2; [] 3-1, 2 of 2"},
		"no log":                               {with(log()), "[b]; [a b] 3-2, 1 of 1"},
		"a whole chain goes":                   {with(keepsAll, log(StoredChain{Epoch: 2, Number: 1, First: 11, Last: 19}, StoredChain{Epoch: 2, Number: 2, First: 21, Last: 40})), "[]; [] 3-2, 1 of 2; [] 3-1, 2 of 2"},
		"an earlier loss is not counted again": {with(older, func(p *pruning) { p.policy.Daily = 7 }), "[b]; [a b] 3-1, 2 of 29"},
		"a log stays without its snapshot": {with(log(StoredChain{Epoch: 2, Number: 1, First: 11, Last: 15}), func(p *pruning) {
			p.Unread = []cluster.Backup{{Key: "unread", Epoch: 2, Revision: 1, At: noon}}
			p.Pinned, p.Tested = []string{"unread"}, []string{"unread"}
		}), "[]; [a] 3-2, 1 of 2; [a b] 3-1, 2 of 2"},
		"a tested snapshot keeps all of the log": {with(log(StoredChain{Epoch: 2, Number: 1, First: 6, Last: 40}), older, func(p *pruning) { p.Pinned, p.Tested = []string{"old"}, []string{"old"} }), "[a b]"},
	}
}
