package members

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// A member is checked unless both its own agent and the local etcd show that it serves.
func TestOnlyUnreportedMembersAreChecked(t *testing.T) {
	for name, row := range map[string]struct {
		change  func(o *plan.Observation, r *cluster.Report)
		checked bool
	}{
		"its agent reports":         {func(*plan.Observation, *cluster.Report) {}, false},
		"it has no agent":           {func(_ *plan.Observation, r *cluster.Report) { *r = cluster.Report{} }, true},
		"its agent is stalled":      {func(_ *plan.Observation, r *cluster.Report) { r.Stall = "a disk hangs" }, true},
		"it is unhealthy":           {func(_ *plan.Observation, r *cluster.Report) { r.Etcd.Healthy = false }, true},
		"it follows another leader": {func(_ *plan.Observation, r *cluster.Report) { r.Etcd.Leader = 2 }, true},
		"it is in another cluster":  {func(_ *plan.Observation, r *cluster.Report) { r.Etcd.ClusterID = 8 }, true},
		"the local etcd is down":    {func(o *plan.Observation, _ *cluster.Report) { o.Etcd = cluster.Fact[cluster.EtcdState]{} }, true},
	} {
		serves := func(id cluster.MemberID) cluster.EtcdState {
			return cluster.EtcdState{Healthy: true, ClusterID: 7, MemberID: id, Leader: 1}
		}
		o := plan.Observation{Etcd: cluster.Known(serves(1)), Members: cluster.Known([]cluster.Member{{ID: 1}, {ID: 2}}), Disk: cluster.Disk{MemberID: 1}}
		o.Reports = []cluster.Report{{Etcd: serves(2)}}
		row.change(&o, &o.Reports[0])
		var ch Checker
		ch.results.Store(cluster.MemberID(2), cluster.MemberCheck{Member: 2, Result: cluster.CheckServes})
		if got := ch.Results(o); (len(got) == 1) != row.checked {
			t.Errorf("%s: the results are %v", name, got)
		}
	}
}
