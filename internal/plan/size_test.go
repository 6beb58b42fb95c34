package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// unsized is an agent without --size.
func unsized(o *Observation) { o.Settings.Size, o.Settings.DefaultSize = 3, true }

// adoptedWith is a bootstrap record with that size.
func adoptedWith(n int) opt {
	return func(o *Observation) {
		c := o.Ledger.Charter.Value()
		c.Size = n
		o.Ledger.Charter = cluster.Known(c)
	}
}

func TestSize(t *testing.T) {
	checkAs(t, sizeRows(), askSize)
	checkAs(t, recordedSizeRows(), askRecordedSize)
	check(t, adoptedSizeRows())
}

func askSize(o Observation) string { return fmt.Sprint(o.Size(), " ", o.wanted()) }

func sizeRows() map[string]row {
	inStamp := disk(func(d *cluster.Disk) { d.Stamp.Charter.Size = 7 })
	noQuorum := func(o *Observation) { o.Local, o.Members = o.Members.Value(), cluster.Unknown[[]cluster.Member]() }
	return map[string]row{
		"adopted":                      {house5(unsized, adoptedWith(7)), "7 7"},
		"adopted alone":                {house3(unsized, adoptedWith(1)), "1 1"},
		"the default is given":         {house5(size(3), adoptedWith(5)), "3 3"},
		"no limit is given":            {house5(size(0), adoptedWith(5)), "0 0"},
		"auto is given":                {house5(auto(3), adoptedWith(5)), "3 3"},
		"a record without a size":      {house5(unsized), "3 3"},
		"the store is down":            {house5(unsized, inStamp, storeDown), "7 7"},
		"the same, and no size":        {house5(unsized, storeDown), "3 3"},
		"not adopted yet":              {house5(unsized, unstamped, bareLedger), "5 5"},
		"the same, without a quorum":   {house5(unsized, unstamped, bareLedger, noQuorum), "5 5"},
		"an empty disk, and no record": {see(unsized), "3 3"},
	}
}

// askRecordedSize is the size in the bootstrap record that is written next.
func askRecordedSize(o Observation) string {
	for _, s := range Decide(o).Steps {
		if w, ok := s.(WriteCharter); ok {
			return fmt.Sprint(w.Charter.Size, " with ", len(w.Charter.Founders))
		}
	}
	return Decide(o).String()
}

func recordedSizeRows() map[string]row {
	all := []string{"a", "b", "c", "d", "e"}
	allLost := func(opts ...opt) Observation {
		return see(peers(all...), charter(1, all...), mark("disk-z"), checkpoint(voters(all...)...), ready, snapshot("k1", time.Hour),
			empty(all[1:]...), lost(all...), and(opts...))
	}
	return map[string]row{
		"five are adopted":          {house5(unsized, unstamped, bareLedger), "5 with 5"},
		"a learner does not count":  {see(keeping(of(voters("a", "b"), learner("c"))...), unsized, unstamped, bareLedger), "2 with 2"},
		"adopted with --size":       {house5(size(3), unstamped, bareLedger), "3 with 5"},
		"adopted with --size auto":  {house5(auto(3), unstamped, bareLedger), "5 with 5"},
		"a bootstrap records none":  {see(unsized, empty("b", "c")), "0 with 3"},
		"a recovery inherits it":    {allLost(unsized, adoptedWith(5)), "5 with 5"},
		"a recovery with --size":    {allLost(adoptedWith(5)), "5 with 3"},
		"a recovery of a bootstrap": {allLost(unsized), "0 with 3"},
	}
}

func adoptedSizeRows() map[string]row {
	three, five := and(unsized, adoptedWith(3)), and(unsized, adoptedWith(5))
	withLearner := func(opts ...opt) Observation {
		return see(peers("a", "b", "c", "d"), keeping(of(voters("a", "b", "c"), learner("d"))...), and(opts...))
	}
	invited := func(o *Observation) { o.Invitations = map[cluster.MemberID]string{id("d"): "disk-d"} }
	damaged := says("c", func(r *cluster.Report) { r.Disk = diskOf("c", 1, 5, 100); r.Disk.Damage = "torn" })
	const promotes = "keep: promoting the learner, which has caught up: PromoteLearner{d}"
	return map[string]row{
		"five stay five":               {house5(five), "keep: no membership change is needed (5 of 5 voters healthy)"},
		"two stay two":                 {see(keeping(voters("a", "b")...), unsized, adoptedWith(2), asks("c")), "keep: no membership change is needed (2 of 2 voters healthy)"},
		"--size 3 shrinks five":        {house5(size(3), adoptedWith(5)), "keep: removing a voter in excess of the cluster size: waiting up to 15s for the other voters to be healthy, to move its clients first (5 of 3): PlanRemoval{e}"},
		"a dead one of five":           {house5(five, peers("a", "b", "c", "d", "e", "f"), down("e", time.Hour), asks("f")), "keep: removing a dead voter so that a joining node can replace it (f for e): RemoveMember{e}"},
		"its replacement":              {see(peers("a", "b", "c", "d", "f"), keeping(voters("a", "b", "c", "d")...), five, asks("f")), "keep: adding a node as a learner (f): WriteCheckpoint{5 members}, AddLearner{f}"},
		"an operator has added voters": {house5(three), "keep: no membership change is needed (5 of 5 voters healthy)"},
		"and one of them is dead":      {house5(three, down("d", time.Hour)), "keep: removing a voter in excess of the cluster size (5 of 3): RemoveMember{d}"},
		"an operator's learner":        {withLearner(three), "keep: not promoting a learner, because an adopted cluster keeps its number of voters: set a larger --size, or remove the learner (d)"},
		"it has not caught up":         {withLearner(three, probe("d", lagging)), "keep: waiting for the learner to catch up (d)"},
		"the same with --size":         {withLearner(size(4), adoptedWith(3)), promotes},
		"it fills a vacancy":           {withLearner(unsized, adoptedWith(4)), promotes},
		"it replaces a dead voter":     {withLearner(three, down("c", time.Hour)), promotes},
		"it replaces a leaving voter":  {withLearner(three, says("c", func(r *cluster.Report) { r.Leaving = true })), promotes},
		"it replaces a damaged voter":  {withLearner(three, down("c", 0), damaged), promotes},
		"the leader's own learner":     {withLearner(three, invited), promotes},
	}
}
