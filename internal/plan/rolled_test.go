package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestRollStale(t *testing.T) { checkAs(t, rollStaleRows(), askStale) }

// askStale is why our etcd is to restart, for which entry, and how a start of it
// on data counts; then the order of the turns.
func askStale(o Observation) string {
	s := RollStale(o)
	v, n := o.startsFor()
	return strings.TrimSpace(fmt.Sprintf("%s %d; %s %d %d; %s", s.Why, s.Roll, v, n, o.joinsFor(), strings.Join(RollOrder(o), "<")))
}

func rollStaleRows() map[string]row {
	restart := ordered(cluster.RollRestart, cluster.Version{}, cluster.Version{})
	up := ordered(cluster.RollUpgrade, v36, v37)
	down := ordered(cluster.RollDowngrade, v36, v36)
	see := func(opts ...opt) Observation { return house3(append([]opt{run("a", v35)}, opts...)...) }
	epoch := func(n cluster.Epoch) opt {
		return func(o *Observation) {
			r := o.Ledger.Roll.Value()
			r.Epoch = n
			o.Ledger.Roll = cluster.Known(r)
		}
	}
	turn := func(o *Observation) { o.Process.Rolled.Turn = 4 }
	const none = "0; 0.0.0 0 0; b<c<a"
	return map[string]row{
		"no roll":                          {see(), none},
		"unread":                           {see(unknownRoll), none},
		"a restart":                        {see(restart), "roll 4 4; 0.0.0 4 4; b<c<a"},
		"a restart, ordered as roll 2":     {see(restart, orderedAs(2)), "roll 2 4; 0.0.0 4 4; b<c<a"},
		"a restart, done here":             {see(restart, rolled("a", 4)), "0; 0.0.0 4 4; b<c<a"},
		"a restart, failed here":           {see(restart, failedAt("a", 4)), "0; 0.0.0 4 4; b<c<a"},
		"a restart, the last failed here":  {see(restart, failedAt("a", 3)), "roll 4 4; 0.0.0 4 4; b<c<a"},
		"a restart, cancelled":             {see(restart, cancelled), none},
		"a restart, of an epoch before":    {see(restart, epoch(0)), none},
		"an order":                         {see(ordered(cluster.RollUpgrade, cluster.Version{}, v37)), none},
		"an order to go down":              {see(ordered(cluster.RollDowngrade, cluster.Version{}, v35)), none},
		"a hop":                            {see(up), "roll 4 4; 0.0.0 0 0; b<c<a"},
		"a hop, of an epoch before":        {see(up, epoch(0), turn), none},
		"an order, its turn":               {see(ordered(cluster.RollUpgrade, cluster.Version{}, v37), turn), none},
		"a restart, our etcd is silent":    {see(restart, etcdOf("a", func(e *cluster.EtcdState) { e.Version = "" })), "roll 4 4; 0.0.0 4 4; b<c<a"},
		"we know no leader":                {see(unknownEtcd), "0; 0.0.0 0 0; a<b<c"},
		"a hop, its turn":                  {see(up, turn), "roll 4 4; 3.6.14 4 0; b<c<a"},
		"a hop, the turn of another":       {see(up, func(o *Observation) { o.Process.Rolled.Turn = 3 }), "roll 4 4; 0.0.0 0 0; b<c<a"},
		"a hop, begun":                     {see(up, func(o *Observation) { o.Process.Rolled.Number = 4 }), "roll 4 4; 3.6.14 4 0; b<c<a"},
		"a hop, up":                        {see(up, rolled("a", 4), run("a", v36)), none},
		"a hop, reached otherwise":         {see(up, run("a", v36)), none},
		"a hop, beyond it":                 {see(up, run("a", v37)), none},
		"a hop, another patch":             {see(up, run("a", cluster.Version{Major: 3, Minor: 6, Patch: 15})), "roll 4 4; 0.0.0 0 0; b<c<a"},
		"a hop, what runs is not known":    {see(up, etcdOf("a", func(e *cluster.EtcdState) { e.Version = "" })), none},
		"a hop, failed here":               {see(up, failedAt("a", 4)), "0; 0.0.0 0 0; b<c<a"},
		"a hop, failed after it was begun": {see(up, failedAt("a", 4), func(o *Observation) { o.Process.Rolled.Number = 4 }), none},
		"down":                             {see(down, run("a", v37)), "roll 4 4; 0.0.0 0 0; b<c<a"},
		"down, there":                      {see(down, run("a", v36)), none},
	}
}

func TestAfterStart(t *testing.T) { checkAs(t, afterStartRows(), askAfterStart) }

type startCase struct {
	record  Rolled
	step    StartEtcd
	version cluster.Version
}

func askAfterStart(c startCase) string {
	r := c.record.AfterStart(c.step, c.version, false, noon)
	text := fmt.Sprintf("entry %d, 3.%d after 3.%d", r.Number, r.Runs.Minor, r.Before.Minor)
	if r.At.Equal(noon) && !r.Up {
		text += ", new attempt"
	}
	if r.Failed != nil {
		text += fmt.Sprintf(", %d failed: %s", r.Failed.Number, r.Failed.Why)
	}
	return text
}

func afterStartRows() map[string]rowOf[startCase] {
	old, next := version("3.6.14"), version("3.7.3")
	upgrade, resume, join := StartEtcd{State: "resume", Roll: 4, Version: next}, StartEtcd{State: "resume"}, StartEtcd{State: "existing"}
	trial := Rolled{Number: 4, Runs: next, Before: old}
	healthy, failed := trial, trial
	healthy.Up, failed.Failed = true, &cluster.RollFailure{Number: 4, Why: "it exited"}
	return map[string]rowOf[startCase]{
		"no roll":                                {startCase{Rolled{Runs: old}, resume, old}, "entry 0, 3.6 after 3.0"},
		"its turn":                               {startCase{Rolled{Turn: 4, Runs: old}, upgrade, next}, "entry 4, 3.7 after 3.6, new attempt"},
		"its turn, without the version":          {startCase{Rolled{Turn: 4, Runs: old}, upgrade, old}, "entry 0, 3.6 after 3.0"},
		"a restart out of turn":                  {startCase{Rolled{Runs: old}, StartEtcd{State: "resume", Roll: 4}, old}, "entry 4, 3.6 after 3.6, new attempt"},
		"again after a crash":                    {startCase{trial, upgrade, next}, "entry 4, 3.7 after 3.6"},
		"the old version after a cancellation":   {startCase{trial, resume, old}, "entry 4, 3.6 after 3.6"},
		"back after a failure":                   {startCase{failed, resume, version("3.5.33")}, "entry 4, 3.5 after 3.5, 4 failed: it exited"},
		"replaced before it was healthy":         {startCase{trial, join, old}, "entry 4, 3.6 after 3.6, 4 failed: etcd 3.7.3: the member was replaced before it became healthy"},
		"replaced after a failure":               {startCase{failed, join, old}, "entry 4, 3.6 after 3.6, 4 failed: it exited"},
		"replaced, and joins on the new version": {startCase{trial, join, next}, "entry 4, 3.7 after 3.6"},
		"replaced after a plain restart":         {startCase{Rolled{Number: 4, Runs: old, Before: old}, join, next}, "entry 4, 3.7 after 3.6"},
		"replaced after it was healthy":          {startCase{healthy, join, old}, "entry 4, 3.6 after 3.6"},
		"the replacement's turn":                 {startCase{Rolled{Number: 4, Turn: 4, Runs: old, Before: old, Up: true}, upgrade, next}, "entry 4, 3.7 after 3.6, new attempt"},
	}
}
