package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func marginTables() []table {
	return []table{{marginRows(), askCode}, {defragMarginRows(), askDefrag}, {podMarginRows(), StopWaitsFor}}
}

func TestPromptQuorum(t *testing.T) {
	for _, x := range marginTables() {
		checkAs(t, x.rows, x.ask)
	}
}

func answersLate(names ...string) opt {
	return func(o *Observation) {
		for _, name := range names {
			if name == "a" {
				etcd(func(e *cluster.EtcdState) { e.Slow = true })(o)
			} else {
				says(name, func(r *cluster.Report) { r.Etcd.Slow = true })(o)
			}
		}
	}
}

func followA(o *Observation) {
	for _, r := range o.Reports {
		follows(r.Name, "a", 5)(o)
	}
}

func marginRows() map[string]row {
	const restarts, waits, held = "restart_now: StopEtcd{}", "restart_voter_slow", "change_voter_slow"
	const promotesB = "promote_learner: PromoteLearner{b}"
	growing := func(opts ...opt) Observation { return see(keeping(voter("a"), learner("b")), and(opts...)) }
	ofFour := func(opts ...opt) Observation {
		return see(peers("a", "b", "c", "d"), keeping(voters("a", "b", "c", "d")...), followA, and(opts...))
	}
	atRisk := func(o *Observation) { o.Machines.Uneasy = []string{machine("a").ID} }
	return map[string]row{
		"a restart beside a late voter":                     {ring("b", answersLate("c")), waits},
		"beside a slow disk":                                {ring("b", slow("c")), waits},
		"beside stuck writes":                               {ring("b", cares("c", func(c *cluster.Care) { c.Stuck = true })), waits},
		"beside a stalled node":                             {ring("b", says("c", func(r *cluster.Report) { r.Stall = "its disk hangs" })), waits},
		"beside a voter that gets no entries":               {ring("b", measured, linked(smallMTU, "bc")), waits},
		"beside a disk that is only worse":                  {ring("b", measured, fsyncs("c", 300*time.Millisecond, 300*time.Millisecond)), restarts},
		"the late voter itself restarts":                    {ring("b", answersLate("a")), restarts},
		"the leader keeps leadership meanwhile":             {ring("a", answersLate("c")), waits},
		"five voters bear one late one":                     {house5(followA, newCA(turnAfter), answersLate("b")), "restart_transfer: TransferLeadership{c}"},
		"but not two":                                       {house5(followA, newCA(turnAfter), answersLate("b", "c")), waits},
		"a slow leader yields to a voter that waits for it": {house3(slow("a"), isStale("b"), isStale("c")), "leader_slow: TransferLeadership{b}"},
		"or whose turn may be far off":                      {house5(slow("a"), newCA(0), isStale("b"), isStale("c"), isStale("d"), isStale("e")), "leader_slow: TransferLeadership{b}"},
		"no placement on a late voter":                      {farLeader(answersLate("b", "c")), "steady_state"},
		"a leader at risk keeps leadership from them":       {house3(atRisk, answersLate("b", "c")), "steady_state"},

		"a good voter leaves beside a late one":    {house3(followA, leaves("b"), answersLate("c")), held},
		"a late one leaves beside another":         {house3(followA, leaves("b"), answersLate("b", "c")), "voter_leaving: PlanRemoval{b}"},
		"a terminating one does not wait":          {house3(followA, size(2), state("b", cluster.Terminating), answersLate("c")), "voter_replaced: PlanRemoval{b}"},
		"nor does a lost one":                      {house3(down("b", time.Hour), peers("a", "c"), answersLate("c")), "voter_machine_gone: RemoveMember{b}"},
		"a dead voter is not prompt":               {house5(followA, leaves("b"), answersLate("c"), down("d", time.Minute)), held},
		"the late one is the surplus":              {ofFour(answersLate("b")), "voter_surplus: DrainMember{b}"},
		"no drain while its stop needs a late one": {ofFour(leaves("d"), answersLate("b")), "voter_leaving: PlanRemoval{d}"},
		"no shrinking to a late leader":            {house3(followA, size(1), answersLate("a")), held},

		"a late learner would slow the only voter": {growing(answersLate("b")), held},
		"it has not caught up yet":                 {growing(answersLate("b"), probe("b", lagging)), "learner_catching_up"},
		"that voter is late too":                   {growing(answersLate("a", "b")), promotesB},
		"two prompt voters hide it":                {see(keeping(voter("a"), voter("c"), learner("b")), answersLate("b")), promotesB},
	}
}

func defragMarginRows() map[string]row {
	const due = string(StaleDefrag)
	with := func(size int64, opts ...opt) Observation {
		return house3(func(o *Observation) { o.Settings.Care.DefragBelow = 0.5 }, db("a", size, 10), measured, and(opts...))
	}
	worse := func(name string) opt { return fsyncs(name, 300*time.Millisecond, 300*time.Millisecond) }
	return map[string]row{
		"a defragmentation beside a late voter": {with(100, answersLate("c")), ""},
		"beside a worse disk":                   {with(100, worse("c")), ""},
		"on the worse disk":                     {with(100, worse("a")), due},
		"on equal disks":                        {with(100, worse("a"), worse("b"), worse("c")), due},
		"near the quota, beside a worse disk":   {with(900, worse("c")), due},
		"near the quota, beside a late voter":   {with(900, answersLate("c")), ""},
		"of five, one is late and one is worse": {with(100, keeping(voters("a", "b", "c", "d", "e")...), db("a", 100, 10), measured, answersLate("b"), worse("c")), ""},
	}
}

func podMarginRows() map[string]row {
	outdated := view(func(v *cluster.View) { v.Peers[0].Outdated = true })
	return map[string]row{
		"a pod is updated beside a late voter": {ring("b", auto(3), ownList("a", "b", "c"), outdated, upFor(time.Hour, "b", "c"), answersLate("c")),
			"c to respond promptly, because the quorum would need that"},
	}
}
