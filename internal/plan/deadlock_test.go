package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func deadlockTables() []table {
	return []table{{deadlockRows(), askDeadlock}, {gatheredRows(), askGathered}}
}

func TestDeadlock(t *testing.T) { checkAs(t, deadlockRows(), askDeadlock) }
func TestGathered(t *testing.T) { checkAs(t, gatheredRows(), askGathered) }

// gathered is three members that have responded without a quorum for so long. a has the newest log.
func gathered(d time.Duration, opts ...opt) Observation {
	return leftover(holds("b", 1, 4, 100), holds("c", 1, 5, 50), func(o *Observation) { o.Sight.GatheredAt = o.Now.Add(-d) }, and(opts...))
}

// askDeadlock tells the decision, and whether b may be given up while it responds.
func askDeadlock(o Observation) string {
	d := Decide(o)
	text := string(d.Code)
	if d.Code == CodeDeadlocked {
		text = d.Detail
	}
	if hasStep[WriteCharter](d) && d.Steps[0].(WriteCharter).Charter.Seed.Deadlock {
		text += " in a deadlock"
	}
	return fmt.Sprint(text, " ", MayNameHolders(o), " ", EndsDeadlock(o, []string{"b"}))
}

func deadlockRows() map[string]row {
	const run, waits = "if their logs conflict after a disk revert, run `quorate recover --lost ", "quorum_may_return false false"
	long := func(opts ...opt) Observation { return gathered(deadlockAfter, opts...) }
	ordered := ledger(func(l *Ledger) { l.Verdict = cluster.Known(cluster.Verdict{Lost: []string{"b", "c"}, Deadlock: true}) })
	oneVoter := []cluster.Member{voter("a"), learner("b")}
	return map[string]row{
		"for a minute":              {long(), run + "b,c` true true"},
		"for less":                  {gathered(deadlockAfter - 1), waits},
		"c has the newest log":      {long(holds("c", 1, 6, 200)), run + "a,b` true true"},
		"b has lost its disk":       {long(silent("b"), empty("b"), disowns("b", id("b"))), run + "b,c` true false"},
		"recovery is manual":        {long(func(o *Observation) { o.Settings.AutoRecover = false }), run + "b,c` true true"},
		"paused":                    {long(paused), "recovery_paused true true"},
		"c is unresponsive":         {long(silent("c")), waits},
		"c is damaged":              {long(says("c", func(r *cluster.Report) { r.Disk.Damage = "a bad page" })), waits},
		"c is loading":              {long(says("c", func(r *cluster.Report) { r.Care.Loading = true })), waits},
		"this node is loading":      {long(func(o *Observation) { o.Care.Own.Loading = true }), waits},
		"b has quorum":              {long(says("b", func(r *cluster.Report) { r.Etcd.Healthy = true })), waits},
		"one voter and a learner":   {long(checkpoint(oneVoter...), local(oneVoter...)), waits},
		"one log is left":           {long(lost("b", "c"), silent("b"), silent("c")), "recover_from_survivor false false"},
		"all have moved":            {long(livesAt("b", "y"), livesAt("c", "z"), func(o *Observation) { o.Self.PeerURL = at("x") }), "all_members_moved true false"},
		"the member list is unread": {long(ledger(func(l *Ledger) { l.Checkpoint = cluster.Unknown[cluster.Checkpoint]() })), "recovery_member_list_unread false false"},
		"an operator ends it":       {long(ordered), "recover_from_survivor in a deadlock true true"},
	}
}

// askGathered tells how long all members count as responding after this round.
func askGathered(o Observation) string {
	s, _ := o.Sight.After(o)
	return sinceOrZero(o.Now, s.GatheredAt).String()
}

func gatheredRows() map[string]row {
	return map[string]row{
		"all still respond":     {gathered(time.Hour), "1h0m0s"},
		"a log commits":         {gathered(time.Hour, says("c", func(r *cluster.Report) { r.Disk.Commit = 50 })), "0s"},
		"it had committed that": {gathered(time.Hour, says("c", func(r *cluster.Report) { r.Disk.Commit = 50 }), func(o *Observation) { o.Sight.Commit = 50 }), "1h0m0s"},
		"one no longer does":    {gathered(time.Hour, silent("c")), "0s"},
		"a quorum has formed":   {gathered(time.Hour, following), "0s"},
		"the ledger is unread":  {gathered(time.Hour, unknownCharter), "0s"},
	}
}
