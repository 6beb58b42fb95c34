package plan

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestShutdown(t *testing.T) { checkAs(t, shutdownRows(), askShutdown) }

func askShutdown(o Observation) string {
	s := Shutdown(o).String()
	if LooksAgain(o) {
		s += ", after another look"
	}
	return s
}

func shutdownRows() map[string]row {
	return map[string]row{
		"nothing runs":               {see(), "wait: the agent has no etcd to stop"},
		"not ours":                   {house3(foreign), "wait: the agent has no etcd to stop"},
		"not ours, and silent":       {house3(foreign, func(o *Observation) { o.Etcd = cluster.Unknown[cluster.EtcdState]() }), "wait: the agent has no etcd to stop"},
		"another cluster's":          {house3(disk(func(d *cluster.Disk) { d.Stamp.Cluster = "x" })), "wait: the agent has no etcd to stop"},
		"a follower":                 {see(data(1), following), "stop: the agent is shutting down: StopEtcd{}"},
		"the leader":                 {house3(), "stop: the agent is shutting down: TransferLeadership{b}, StopEtcd{}"},
		"a leader without its own":   {house3(func(o *Observation) { o.Members = cluster.Unknown[[]cluster.Member]() }), "stop: the agent is shutting down: StopEtcd{}, after another look"},
		"a silent one":               {house3(func(o *Observation) { o.Etcd = cluster.Unknown[cluster.EtcdState]() }), "stop: the agent is shutting down: StopEtcd{}, after another look"},
		"a leader, too slow to read": {house3(etcd(func(e *cluster.EtcdState) { e.Healthy = false })), "stop: the agent is shutting down: StopEtcd{}, after another look"},
		"a lone voter":               {see(keeping(voters("a")...)), "stop: the agent is shutting down: StopEtcd{}"},
		"a leader, nobody well":      {house3(down("b", 0), down("c", 0)), "stop: the agent is shutting down: StopEtcd{}, after another look"},
		"the leader's region":        {house3(inRegions("1", "2", "1"), applied("b", 2000)), "stop: the agent is shutting down: TransferLeadership{c}, StopEtcd{}"},
		"its region is far behind":   {house3(inRegions("1", "2", "1"), applied("b", 2001)), "stop: the agent is shutting down: TransferLeadership{b}, StopEtcd{}"},
		"the most caught-up":         {house3(probe("b", lagging)), "stop: the agent is shutting down: TransferLeadership{c}, StopEtcd{}"},
		"a lost disk leads nobody":   {house3(probe("b", func(_ *Observation, p *Probe) { p.Healthy = false }), probe("c", lagging)), "stop: the agent is shutting down: TransferLeadership{c}, StopEtcd{}"},
	}
}
