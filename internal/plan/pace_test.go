package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestPace(t *testing.T) {
	for _, table := range paceTables() {
		checkAs(t, table.rows, table.ask)
	}
}

func paceTables() []table {
	return []table{{paceRows(), askCode}, {paceTextRows(), askDecide}, {reliefRows(), askRelief}, {againRows(), askNewRelief}, {survivorRows(), askAilments}, {slowSpareRows(), askCode}}
}

// delayed has the observers find that the member responds that many milliseconds late.
func delayed(name string, ms time.Duration, observers ...string) opt {
	return func(o *Observation) {
		for _, by := range observers {
			d := ms * time.Millisecond
			finds(by, name, cluster.Link{Probes: 100, Delay: cluster.Timing{Low: d, Median: d, High: d}})(o)
		}
	}
}

// relieved has a transfer end that long before the leader was outdone.
func relieved(before time.Duration) opt {
	return func(o *Observation) { o.Care.Relief = cluster.Relief{At: o.Care.Outdone.Add(-before)} }
}

// leftBy names the member that last gave up leadership.
func leftBy(name string, again bool) opt {
	return func(o *Observation) { o.Care.Relief.From, o.Care.Relief.Again = id(name), again }
}

func futile(ago time.Duration) opt {
	return func(o *Observation) { o.Care.Relief = cluster.Relief{At: o.Now.Add(-ago), Futile: true} }
}

func paceRows() map[string]row {
	const moves, named, stays, givesUp = "leader_slow: TransferLeadership{b}", "voter_slow", "steady_state", "leader_transfer_futile"
	disks := func(ms time.Duration, names ...string) opt {
		return func(o *Observation) {
			for _, name := range names {
				fsyncs(name, ms, ms)(o)
			}
		}
	}
	return map[string]row{
		"two of three disks are slow":      {compared(disks(300, "a", "b")), named},
		"two of five":                      {comparedFive(disks(300, "a", "b")), "leader_slow: TransferLeadership{c}"},
		"three of five":                    {comparedFive(disks(300, "a", "b", "c")), named},
		"the fast ones are no quorum":      {comparedFive(disks(300, "a", "b"), linked(cutLink, "ae", "be", "ce", "de")), named},
		"the others would lose the lead":   {compared(disks(9000, "a"), disks(1000, "b", "c")), named},
		"the others would just keep it":    {compared(disks(9000, "a"), disks(999, "b", "c")), moves},
		"short of CPU":                     {compared(delayed("a", 100, "b", "c")), moves},
		"only one finds it late":           {compared(delayed("a", 100, "b")), stays},
		"only one measures it":             {compared(delayed("a", 100, "b"), finds("c", "a", cluster.Link{})), moves},
		"and that one is late itself":      {compared(delayed("a", 100, "b"), delayed("b", 100, "b"), finds("c", "a", cluster.Link{})), stays},
		"another is late itself":           {compared(delayed("a", 100, "b", "c"), delayed("c", 100, "c")), moves},
		"one of four does not":             {comparedFive(delayed("a", 100, "b", "c", "d"), finds("e", "a", cluster.Link{})), moves},
		"and a follower's disk is slow":    {compared(delayed("a", 100, "b", "c"), disks(100, "c")), named},
		"and the disks are not measured":   {compared(delayed("a", 100, "b", "c"), disks(0, "a")), stays},
		"a follower is short of CPU":       {compared(delayed("c", 100, "a", "b")), named},
		"slow again after a transfer":      {compared(disks(300, "a"), relieved(burdened-1)), givesUp},
		"or much later":                    {compared(disks(300, "a"), relieved(burdened)), moves},
		"and the last leader still is":     {comparedFive(disks(300, "a", "b"), relieved(time.Second), leftBy("b", false)), "leader_slow: TransferLeadership{c}"},
		"leadership was moved back":        {compared(disks(300, "a"), relieved(time.Second), leftBy("a", false)), moves},
		"it has come back twice":           {compared(disks(300, "a"), relieved(time.Second), leftBy("a", true)), givesUp},
		"the second time much later":       {compared(disks(300, "a"), relieved(burdened), leftBy("a", true)), moves},
		"it keeps coming back":             {compared(disks(300, "a"), futile(0), leftBy("a", false)), givesUp},
		"to another member":                {compared(disks(300, "a"), futile(0), leftBy("b", false)), moves},
		"the transfer has only just ended": {compared(disks(300, "a"), relieved(-time.Second)), moves},
		"a transfer was futile":            {compared(disks(300, "a"), futile(futileFor-1)), givesUp},
		"long ago":                         {compared(disks(300, "a"), futile(futileFor)), moves},
		"and a link is cut":                {compared(linked(cutLink, "ab"), futile(0)), "leader_bad_link: TransferLeadership{c}"},
		"and nobody is slow":               {compared(futile(0)), stays},
	}
}

func paceTextRows() map[string]row {
	return map[string]row{
		"short of CPU": {compared(delayed("a", 100, "b", "c")), "keep: transferring leadership because the leader is slow " +
			"(its etcd may be short of CPU or memory, because it responds after 100ms, against 1ms on b, 1ms on c): TransferLeadership{b}"},
	}
}

func askRelief(o Observation) string {
	next := NextRelief(o)
	return fmt.Sprint(o.Now.Sub(next.At), " ", next.Futile, map[bool]string{true: ", names a member"}[next.From != 0])
}

func reliefRows() map[string]row {
	slowLeader := fsyncs("a", 300, 300)
	return map[string]row{
		"the next leader is slow too": {compared(slowLeader, relieved(20*time.Second), leftBy("b", false)), "0s true"},
		"leadership keeps returning":  {compared(slowLeader, relieved(20*time.Second), leftBy("a", true)), "0s true, names a member"},
		"it stays slow":               {compared(slowLeader, futile(time.Minute)), "0s true"},
		"it is no longer slow":        {compared(futile(time.Minute)), "1m0s true"},
		"it has only just been slow":  {compared(slowLeader, outdoneSince(time.Second), futile(time.Minute)), "1m0s true"},
		"a later fault":               {compared(slowLeader, relieved(time.Hour)), "1h0m5s false"},
	}
}

func askNewRelief(o Observation) string {
	return fmt.Sprint(NewRelief(o.Care.Relief, id("a"), o.Now).Again)
}

func againRows() map[string]row {
	return map[string]row{
		"the same member": {compared(relieved(time.Minute), leftBy("a", false)), "true"},
		"long after":      {compared(relieved(futileFor), leftBy("a", false)), "false"},
		"another member":  {compared(relieved(time.Minute), leftBy("b", false)), "false"},
	}
}

// survivorRows have a dead voter, whose old probes must not make a prompt survivor look bad.
func survivorRows() map[string]row {
	dead := and(linked(cutLink, "ac", "bc"), down("c", time.Hour))
	return map[string]row{
		"the other is short of CPU": {compared(dead, delayed("b", 200, "a")), "b slow; c unheard"},
		"their probes are late":     {compared(linked(late(40), "ab"), dead), "c unheard"},
	}
}

func slowSpareRows() map[string]row {
	const promotes, held, measures = "promote_learner: PromoteLearner{d}", "change_voter_slow", "learner_catching_up"
	replacing := func(opts ...opt) Observation {
		return see(peers("a", "b", "c", "d"), keeping(of(voters("a", "b", "c"), learner("d"))...), followA, measured,
			answersLate("c"), blockedFor("c", leastBlocking), blockedFor("d", compareLimit), and(opts...))
	}
	slowDisk, starved := fsyncs("c", 600, 600), delayed("c", 200, "a", "b")
	return map[string]row{
		"a fast spare":          {replacing(slowDisk), promotes},
		"it is measured first":  {replacing(slowDisk, blockedFor("d", compareLimit-1)), measures},
		"its disk is as slow":   {replacing(slowDisk, fsyncs("d", 201, 201)), held},
		"three times as fast":   {replacing(slowDisk, fsyncs("d", 200, 200)), promotes},
		"it is as short of CPU": {replacing(starved, delayed("d", 200, "a", "b", "c")), held},
		"all disks are alike":   {replacing(), promotes},
		"the voter is not late": {replacing(slowDisk, fsyncs("d", 600, 600), fsyncs("b", 600, 600), fsyncs("c", 2, 2)), promotes},
	}
}

// TestTransferCommitsFaster gives the voters random disks and CPU waits. The planner sees them with noise.
func TestTransferCommitsFaster(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	usual := []time.Duration{0, 0, 0, 0, 10, 60, 300, 800, 1200, 4000}
	transfers := 0
	for range 3000 {
		names, among := []string{"a", "b", "c"}, compared
		if random.IntN(2) == 0 {
			names, among = append(names, "d", "e"), comparedFive
		}
		var opts []opt
		var costs []time.Duration
		for _, name := range names {
			disk, wait := 2+usual[random.IntN(len(usual))], usual[random.IntN(7)]
			opts = append(opts, fsyncs(name, disk-disk/10, disk+disk/10), delayed(name, wait, names...))
			costs = append(costs, (disk+wait)*time.Millisecond)
		}
		quorum := slices.Sorted(slices.Values(costs))[len(costs)/2]
		now, to := max(costs[0], quorum), -1
		for _, step := range Decide(among(opts...)).Steps {
			if x, is := step.(TransferLeadership); is {
				to = slices.Index(names, x.Name)
			}
		}
		switch {
		case to >= 0 && (2*max(costs[to], quorum) > now || quorum >= SlowFsync):
			t.Fatalf("%v: a transfer to %s does not help", costs, names[to])
		case to >= 0:
			transfers++
		case 4*quorum+50*time.Millisecond < now && quorum < SlowFsync*9/10:
			t.Fatalf("%v: a stays the leader", costs)
		}
	}
	if transfers < 100 {
		t.Errorf("only %d transfers", transfers)
	}
}
