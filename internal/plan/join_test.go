package plan

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// dee makes the observer d, a fourth machine, empty, that the source lists.
func dee(opts ...opt) Observation {
	return see(append([]opt{as("d"), peers("a", "b", "c", "d"), charter(1, "a", "b", "c")}, opts...)...)
}

var entry = unstarted(cluster.Member{ID: 9, PeerURLs: []string{at("d")}, Learner: true})

func TestJoin(t *testing.T) { check(t, joinRows()) }

func joinRows() map[string]row {
	abc := voters("a", "b", "c")
	return map[string]row{
		"no keeper answers":                         {dee(empty("a")), "wait: no quorum, but enough members may return to restore it (waiting for a b c)"},
		"a keeper of an older epoch does not count": {dee(charter(2, "a", "b", "c"), leads("b", abc...)), "wait: no quorum, but enough members may return to restore it (waiting for a b c)"},
		"a keeper that has lost its leader":         {dee(leads("b", abc...), says("b", func(r *cluster.Report) { r.Etcd.Healthy = false })), "wait: no quorum, but enough members may return to restore it (waiting for a c)"},
		"a keeper of another cluster":               {dee(leads("b", abc...), says("b", func(r *cluster.Report) { r.Cluster = "x" }), afterGossip), "wait: no quorum, but enough members may return to restore it (waiting for a b c)"},
		"a keeper without a list":                   {dee(leads("b")), "wait: no quorum, but enough members may return to restore it (waiting for a c)"},
		"two clusters answer":                       {dee(leads("b", abc...), leads("c", abc...), says("c", func(r *cluster.Report) { r.Etcd.ClusterID = 5 })), "refuse: two different clusters are responding: stop one of them"},
		"the keeper of the newest term counts":      {dee(leads("b", abc...), leads("c", voters("c", "a")...), says("c", func(r *cluster.Report) { r.Etcd.Term = 6 })), "wait: waiting for the leader's agent to add this node (leader c)"},
		"an old keeper of an older term does not":   {dee(leads("b", abc...), leads("c", voters("c", "a")...), says("c", func(r *cluster.Report) { r.Etcd.Term = 4 })), "wait: the cluster is full: standing by as a spare (3 voters of 3)"},
		"a keeper of another charter":               {dee(leads("b", abc...), refounded), "wait: the leader's agent is not using the bootstrap record this node read (b)"},
		"full: a spare":                             {dee(leads("b", abc...)), "wait: the cluster is full: standing by as a spare (3 voters of 3)"},
		"room: asked":                               {dee(leads("b", voters("a", "b")...)), "wait: waiting for the leader's agent to add this node (leader b)"},
		"no limit: asked":                           {dee(size(0), leads("b", abc...)), "wait: waiting for the leader's agent to add this node (leader b)"},
		"room, and no etcd for it":                  {dee(leads("b", voters("a", "b")...), says("b", func(r *cluster.Report) { r.Etcd.Version, r.Etcd.ClusterVersion = "3.5.33", version("3.5.0") }), func(o *Observation) { o.Process.Offers = versions("3.7.3") }), "wait: this node has no etcd version that can join the cluster now (the cluster runs etcd 3.5.33, and --etcd provides 3.7.3: a joining node needs the cluster's minor version or the next; install etcd 3.5, and name it in --etcd)"},
		"another learner joins":                     {dee(leads("b", voter("a"), voter("b"), learner("e"))), "wait: waiting for another learner to finish joining (e)"},
		"invited":                                   {dee(leads("b", voter("a"), voter("b"), entry), invites("b", 9, "disk-d")), "join: starting etcd to join the cluster (member 9): StartEtcd{existing}"},
		"an entry for another disk":                 {dee(leads("b", voter("a"), voter("b"), entry), invites("b", 9, "disk-lost")), "wait: waiting for the leader's agent to remove this node's previous member, whose disk was lost (member 9, leader b)"},
		"an entry that nobody invites to":           {dee(leads("b", voter("a"), voter("b"), entry)), "wait: waiting for the leader's agent to remove this node's previous member, whose disk was lost (member 9, leader b)"},
		"an entry whose identity is spent":          {dee(leads("b", voter("a"), voter("b"), entry), invites("b", 9, "disk-d"), spent("9")), "wait: waiting for the leader's agent to remove this node's previous member, whose disk was lost (member 9, leader b)"},
		"an entry that has been started":            {dee(leads("b", voter("a"), voter("b"), voter("d")), invites("b", 0xd, "disk-d")), "wait: waiting for the leader's agent to remove this node's previous member, whose disk was lost (member d, leader b)"},
		"a prepared entry":                          {dee(strategy(cluster.JoinPrepared), leads("b", voter("a"), voter("b"), unstarted(voter("d")))), "join: starting etcd to join the cluster (member d): StartEtcd{existing}"},
		"a prepared entry for another disk":         {dee(strategy(cluster.JoinPrepared), leads("b", voter("a"), voter("b"), entry), invites("b", 9, "disk-x")), "wait: waiting for the leader's agent to remove this node's previous member, whose disk was lost (member 9, leader b)"},
		"nothing prepared":                          {dee(strategy(cluster.JoinPrepared), leads("b", voters("a", "b")...)), "wait: waiting for an operator to add this node with `quorate etcdctl member add` (the join strategy is prepared)"},
		"its machine is going away":                 {dee(state("d", cluster.Terminating), leads("b", voters("a", "b")...)), "wait: this machine is being terminated"},
		"not in the source that can prove it":       {dee(peers("a", "b", "c"), leads("b", voters("a", "b")...)), "wait: waiting for discovery to list this machine: check --peers and --host"},
		"not in a list: a guest":                    {dee(peers("a", "b", "c"), listOnly, leads("b", voters("a", "b")...)), "wait: waiting for the leader's agent to add this node (leader b)"},
		"the source is down":                        {dee(sourceDown, leads("b", voters("a", "b")...)), "wait: waiting for the discovery provider to list the peers"},
		"it leaves":                                 {dee(leaving, leads("b", voters("a", "b")...)), "wait: this node has left the cluster: run `quorate leave --undo` to rejoin"},
		"another without a name in the way":         {dee(leads("b", voter("a"), unstarted(voter("b")), entry), invites("b", 9, "disk-d")), "join: starting etcd to join the cluster (member 9): StartEtcd{existing}"},
	}
}
