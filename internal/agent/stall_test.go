package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

func TestStall(t *testing.T) {
	now := time.Now()
	ago := func(seconds int) time.Time { return now.Add(-time.Duration(seconds) * time.Second) }
	saving := node.Activity{What: "save", Began: ago(5)}
	step := node.Activity{What: "store", Began: ago(9), Step: true}
	served, endless, restore := step, step, step
	served.Served = ago(1)
	endless.Began, endless.Served = ago(61), ago(1)
	restore.Began, restore.Long = ago(3600), true
	for name, c := range map[string]struct {
		stallFacts
		want string
	}{
		"between rounds":                 {stallFacts{ready: true, observed: ago(4)}, ""},
		"no round":                       {stallFacts{ready: true, observed: ago(5)}, "the agent has not observed etcd for 5s"},
		"stuck in a round":               {stallFacts{Activity: saving, ready: true, observed: ago(6)}, "the agent has been trying to save for 5s"},
		"a slow round, and not ready":    {stallFacts{Activity: saving, observed: ago(6)}, ""},
		"a step waits":                   {stallFacts{Activity: step, ready: true, observed: ago(9)}, "the agent has been trying to store for 9s"},
		"a step waits, and etcd serves":  {stallFacts{Activity: served, ready: true, observed: ago(9)}, ""},
		"a step never ends":              {stallFacts{Activity: endless, ready: true, observed: ago(61)}, "the agent has been trying to store for 1m1s"},
		"a restore":                      {stallFacts{Activity: restore, observed: ago(3600)}, ""},
		"a slow write":                   {stallFacts{ready: true, observed: now, writing: hungAfter - 1}, ""},
		"a disk that was as slow before": {stallFacts{ready: true, observed: now, writing: 5 * time.Second, usual: 4 * time.Second}, ""},
		"a slow disk hangs":              {stallFacts{ready: true, observed: now, writing: hungAloneAfter, usual: 4 * time.Second, disk: "/d"}, "the disk of /d has not completed a write for 10s"},
		"a hung write, and rounds go on": {stallFacts{ready: true, observed: now, writing: hungAfter, disk: "/d"}, "the disk of /d has not completed a write for 3s"},
	} {
		if got := c.stall(now); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// Nothing that a stuck agent answers repeats the health that it last saw.
func TestStuckLoopIsNotHealthy(t *testing.T) {
	a, then := withBook(slowBook{}), time.Now().Add(-time.Minute)
	a.node.Publish(&node.Snapshot{Ready: true, Observation: plan.Observation{Now: then}, Report: cluster.Report{Name: "a", At: then, Ready: true, Keeper: true,
		Members: []cluster.Member{{ID: 1, Name: "a"}}, Etcd: cluster.EtcdState{Running: true, Healthy: true, MemberID: 1, Leader: 1}}})
	a.doing("read /d")
	if ready, why := a.Ready(); ready || !strings.Contains(why, "read /d") || a.Report().Ready {
		t.Errorf("ready %v: %s", ready, why)
	}
	if s := a.Status(); s.State == control.Healthy || s.Healthy != 0 || s.Leader != "" || s.Nodes[0].Health != "stalled" {
		t.Errorf("%+v", s)
	}
}
