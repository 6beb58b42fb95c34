package members

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// The leader's agent has not reached b's client port for a minute.
func TestClientPortOnLoopback(t *testing.T) {
	list := []cluster.Member{
		{ID: 1, Name: "a", PeerURLs: []string{"http://a:2380"}, ClientURLs: []string{"http://127.0.0.1:2379"}},
		{ID: 2, Name: "b", PeerURLs: []string{"http://b:2380"}, ClientURLs: []string{"http://127.0.0.1:2379"}}}
	for name, row := range map[string]struct {
		change func(*cluster.Report)
		want   string
	}{
		"its agent finds it healthy": {func(*cluster.Report) {}, ""},
		"quorate runs it":            {func(r *cluster.Report) { r.BackupOnly = false }, "unreached"},
		"it is of another cluster":   {func(r *cluster.Report) { r.Etcd.ClusterID = 8 }, "unreached"},
		"it has no leader":           {func(r *cluster.Report) { r.Etcd.Healthy = false }, "cut off"},
		"it is down":                 {func(r *cluster.Report) { r.Etcd = cluster.EtcdState{} }, "down"},
		"its agent is gone":          {func(r *cluster.Report) { *r = cluster.Report{} }, "uncertain"},
	} {
		now := time.Now()
		b := cluster.Report{Name: "b", PeerURL: "http://b:2380", BackupOnly: true, Etcd: cluster.EtcdState{Running: true, Healthy: true, ClusterID: 7, MemberID: 2, Leader: 1}}
		row.change(&b)
		o := plan.Observation{Now: now, Self: plan.Self{Name: "a", PeerURL: "http://a:2380"}, Settings: plan.Settings{BackupOnly: true}, Members: cluster.Known(list),
			Etcd: cluster.Known(cluster.EtcdState{Running: true, Healthy: true, ClusterID: 7, MemberID: 1, Leader: 1}), Reports: []cluster.Report{b}}
		ms := New(node.New(node.Config{}))
		ms.probes[2] = &probe{Probe: plan.Probe{UnhealthySince: now.Add(-time.Minute)}}
		o.Probes = ms.Observe(o, 0).Probes
		got := ""
		for _, a := range plan.Ailments(o) {
			got += a.Kind
		}
		if got != row.want || o.Probes[2].Healthy {
			t.Errorf("%s: got ailment %q, want %q; the probe is %+v", name, got, row.want, o.Probes[2])
		}
	}
}
