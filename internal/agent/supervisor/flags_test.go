package supervisor

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// TestFlagsOfAStart: the operator's flags count from the next start on; those that have
// worked do again where etcd does not come up.
func TestFlagsOfAStart(t *testing.T) {
	const refusedAfter = 5 // ends in a row
	worked, wanted := []string{"--snapshot-count=1"}, []string{"--heartbeat-interval=500"}
	a := New(node.New(node.Config{DataDir: t.TempDir()}), Parts{})
	want := func(what string, s plan.StartEtcd, flags []string, news bool) {
		t.Helper()
		if got, isNews := a.flagsFor(s); !slices.Equal(got, flags) || isNews != news {
			t.Errorf("%s: %q, new %t; want %q, %t", what, got, isNews, flags, news)
		}
	}
	healthy := func(flags []string) {
		a.flags.run.Store(&flags)
		a.noteFlags()
	}
	a.flags.next.Store(&worked)
	want("the first start", plan.StartEtcd{}, worked, false)
	healthy(worked)
	a.flags.next.Store(&wanted)
	want("other flags", plan.StartEtcd{}, wanted, true)
	a.flags.run.Store(&wanted)
	a.launch.crashes = refusedAfter - 1
	want("it has ended some times", plan.StartEtcd{}, wanted, true)
	a.launch.crashes = refusedAfter
	want("it ends and ends", plan.StartEtcd{}, worked, false)
	a.flags.run.Store(&worked)
	a.launch.crashes = 0
	want("it is up, and starts again", plan.StartEtcd{}, worked, false)
	if a.flags.why(nil) == "" {
		t.Error("nobody is told")
	}
	a.launch.crashes = refusedAfter
	want("with those that worked it ends, too", plan.StartEtcd{}, wanted, true)
	want("a roll's turn", plan.StartEtcd{Roll: 1}, wanted, true)
	a.flags.run.Store(&wanted)
	a.launch.crashes = 0
	if err := a.GiveUpRoll(plan.GiveUpRoll{Roll: 1, Why: "it ended 5 times"}); err != nil {
		t.Fatal(err)
	}
	a.roll.done.Number = 1
	want("the roll has failed", plan.StartEtcd{}, worked, false)
	want("and is still open", plan.StartEtcd{Roll: 1}, worked, false)
	want("the next roll", plan.StartEtcd{Roll: 3}, wanted, true)
	a.flags.refused.Store(nil)
	a.roll.done = plan.Rolled{Number: 3, Up: true}
	a.launch.crashes = refusedAfter
	want("it was up in this roll, which is still open", plan.StartEtcd{Roll: 3}, worked, false)
	a.launch.crashes = 0
	others := []string{"--heartbeat-interval=50"}
	a.flags.next.Store(&others)
	want("mended flags", plan.StartEtcd{}, others, true)
	a.flags.run.Store(&worked)
	a.launch.crashes = refusedAfter
	want("mended flags, and what ran ends and ends", plan.StartEtcd{}, others, true)

	a.flags.run.Store(&wanted)
	a.distrustFlags()
	a = New(node.New(a.Node.Config), a.Parts) // the agent has restarted, with the flags that did not work
	a.flags.next.Store(&wanted)
	want("another agent", plan.StartEtcd{}, worked, false)
	a.flags.next.Store(&others)
	want("another agent, with mended flags", plan.StartEtcd{}, others, true)
}

// TestTriesNews: a machine is not to blame for an etcd that ends with new flags, or as a
// roll wants it; once it has gone back to what it was, it is.
func TestTriesNews(t *testing.T) {
	worked, wanted := []string{"--snapshot-count=1"}, []string{"--heartbeat-interval=500"}
	before := cluster.Version{Major: 3, Minor: 6}
	for name, row := range map[string]struct {
		run, worked *[]string
		rolled      plan.Rolled
		want        bool
	}{
		"as ever":                      {&worked, &worked, plan.Rolled{}, false},
		"no flags have worked yet":     {&wanted, nil, plan.Rolled{}, false},
		"another agent has started it": {nil, &worked, plan.Rolled{}, false},
		"new flags":                    {&wanted, &worked, plan.Rolled{}, true},
		"a new version":                {&worked, &worked, plan.Rolled{Before: before}, true},
		"one that was well":            {&worked, &worked, plan.Rolled{Before: before, Up: true}, false},
		"one that was given up":        {&worked, &worked, plan.Rolled{Before: before, Failed: &cluster.RollFailure{}}, false},
	} {
		a := New(node.New(node.Config{DataDir: t.TempDir()}), Parts{})
		a.flags.run.Store(row.run)
		a.flags.worked = row.worked
		a.roll.done = row.rolled
		if got := a.triesNews(); got != row.want {
			t.Errorf("%s: %t, want %t", name, got, row.want)
		}
	}
}

// TestNoFlagsWorked: an etcd without a flag of the operator's is what to go back to, too.
func TestNoFlagsWorked(t *testing.T) {
	a := New(node.New(node.Config{DataDir: t.TempDir()}), Parts{})
	flags, _ := a.flagsFor(plan.StartEtcd{})
	a.flags.run.Store(&flags)
	a.noteFlags()
	wanted := node.Config{DataDir: a.DataDir}
	wanted.Etcd.Extra = []string{"--heartbeat-interval=500"}
	a = New(node.New(wanted), a.Parts)
	if got, news := a.flagsFor(plan.StartEtcd{Roll: 1}); len(got) != 1 || !news {
		t.Errorf("in its turn it gets %q, new %t", got, news)
	}
	a.flags.run.Store(&wanted.Etcd.Extra)
	a.distrustFlags()
	if got, news := a.flagsFor(plan.StartEtcd{}); len(got) != 0 || news {
		t.Errorf("then it gets %q, new %t", got, news)
	}
}
