package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestExpire(t *testing.T)      { checkAs(t, expireRows(), askExpire) }
func TestDispensable(t *testing.T) { checkAs(t, dispensableRows(), askDispensable) }

// pruning is a store and its policy.
type pruning struct {
	Inventory
	policy Retention
}

func snapshotOf(key string, epoch cluster.Epoch, index uint64, age time.Duration) cluster.Backup {
	return cluster.Backup{Key: key, Epoch: epoch, Index: index, Revision: int64(index), At: noon.Add(-age)}
}

// threeSnapshots has a, b and c of one morning in epoch 2, at the indexes 10, 20 and 30, and the log after a.
func threeSnapshots(changes ...func(*pruning)) pruning {
	p := pruning{Inventory{Now: noon, Chains: []StoredChain{{Epoch: 2, Number: 1, First: 11, Last: 40}},
		Snapshots: []cluster.Backup{snapshotOf("a", 2, 10, 3*time.Hour), snapshotOf("b", 2, 20, 2*time.Hour), snapshotOf("c", 2, 30, time.Hour)}},
		Retention{Last: 1, Window: 7 * aDay}}
	for _, change := range changes {
		change(&p)
	}
	return p
}

func snapshotKeys(all []cluster.Backup) string {
	var keys []string
	for _, b := range all {
		keys = append(keys, b.Key)
	}
	return fmt.Sprint(keys)
}

// askExpire prints the snapshots that go, and the index through which each chain goes.
func askExpire(p pruning) string {
	e := Expire(p.Inventory, p.policy)
	line := snapshotKeys(e.Snapshots)
	for _, c := range e.Chains {
		if c.Whole {
			line += " whole"
		} else {
			line += fmt.Sprint(" ", c.Through)
		}
	}
	return line
}

func askDispensable(p pruning) string { return snapshotKeys(Dispensable(p.Snapshots, p.policy, p.Now)) }

func dispensableRows() map[string]rowOf[pruning] {
	return map[string]rowOf[pruning]{"the window's first snapshot must not vanish": {threeSnapshots(), "[b]"}}
}

func expireRows() map[string]rowOf[pruning] {
	const a, b, c = 0, 1, 2
	type change = func(*pruning)
	with := threeSnapshots
	window := func(d time.Duration) change { return func(p *pruning) { p.policy.Window = d } }
	log := func(all ...StoredChain) change { return func(p *pruning) { p.Chains = all } }
	chain := func(e cluster.Epoch, number int, first, last uint64) StoredChain {
		return StoredChain{Epoch: e, Number: number, First: first, Last: last}
	}
	also := func(all ...cluster.Backup) change {
		return func(p *pruning) { p.Snapshots = append(p.Snapshots, all...) }
	}
	unread := func(e cluster.Epoch, revision int64) change {
		return func(p *pruning) {
			p.Unread = append(p.Unread, cluster.Backup{Key: fmt.Sprint("unread", e), Epoch: e, Revision: revision, At: noon})
		}
	}
	tested := func(p *pruning) { p.Pinned, p.Tested = []string{"unread2"}, []string{"unread2"} }
	sized := func(p *pruning) { p.Chains[0].Size = 1 }
	idleUntil := func(i int) change { return func(p *pruning) { p.Snapshots[i].Revision = 10 } }
	reverted := func(p *pruning) { p.Snapshots[c].History, p.Snapshots[c].Index = 1, 5 }
	return map[string]rowOf[pruning]{
		"the log replaces b":         {with(), "[b] 10"},
		"a segment before b is lost": {with(func(p *pruning) { p.Starts = []string{"b"} }), "[] 10"},
		"b is of another etcd":       {with(func(p *pruning) { p.Snapshots[b].Etcd = "3.7.5" }), "[] 10"},
		"b has other keys":           {with(func(p *pruning) { p.Snapshots[b].Recipients = "new" }), "[] 10"},
		"the log's start is unread":  {with(log(chain(2, 1, 0, 40))), "[] 10"},
		"its end is unread":          {with(log(chain(2, 1, 11, 0))), "[] 10"},
		"it ends before b":           {with(log(chain(2, 1, 11, 15))), "[] 10"},

		"the log is large enough for hourly snapshots": {with(sized), "[] 10"},
		"nothing was written before b":                 {with(sized, idleUntil(b)), "[b] 10"},
		"the log begins after c":                       {with(log(chain(2, 1, 31, 40)), sized), "[b] 10"},

		"no log":                            {with(log()), "[b]"},
		"b ends an idle time":               {with(log(), idleUntil(b)), "[]"},
		"c ends it":                         {with(log(), idleUntil(b), idleUntil(c)), "[b]"},
		"an epoch keeps its first snapshot": {with(log(), also(snapshotOf("d", 3, 40, time.Minute), snapshotOf("e", 3, 50, 0))), "[b]"},

		"the window gives way":                  {with(func(p *pruning) { p.Floor = p.Snapshots[b] }), "[a] 20"},
		"a usual pause does not extend it":      {with(window(30 * time.Minute)), "[a] 20"},
		"the clock went back after a":           {with(window(30*time.Minute), func(p *pruning) { p.Snapshots[a].At = noon.Add(-70 * time.Minute) }), "[] 10"},
		"no window, and a clock that is behind": {with(window(0), func(p *pruning) { p.Now = noon.Add(-aDay) }), "[a b] 30"},

		"no snapshot":                         {with(func(p *pruning) { p.Snapshots = nil }), "[] 0"},
		"a former history":                    {with(reverted), "[] 10"},
		"a former history without a window":   {with(reverted, window(0)), "[a] 0"},
		"a former history without a snapshot": {with(reverted, func(p *pruning) { p.Snapshots = p.Snapshots[c:] }), "[] whole"},

		"an old chain is continued":                 {with(log(chain(2, 1, 1, 5), chain(2, 2, 11, 40))), "[b] whole 10"},
		"the old chain's end is unread":             {with(log(chain(2, 1, 1, 0), chain(2, 2, 11, 40))), "[b] 10 10"},
		"the next chain ends earlier":               {with(log(chain(2, 1, 1, 5), chain(2, 2, 1, 3))), "[b] 10 10"},
		"the next is of an epoch without snapshots": {with(log(chain(2, 1, 1, 5), chain(3, 1, 1, 40))), "[b] 10 0"},

		"an unread snapshot keeps its epoch's log": {with(log(chain(1, 1, 1, 9)), unread(1, 5)), "[b] 0"},
		"unread snapshots replace no other":        {with(window(0), unread(3, 50), unread(4, 60)), "[a b] 30"},
		"only its own history bounds its index":    {with(window(0), unread(2, 25), tested, also(snapshotOf("former", 1, 24, aDay))), "[a b] 20"},
	}
}
