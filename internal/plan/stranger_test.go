package plan

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func strangerTables() []table {
	return []table{{otherClusterRows(), askOtherCluster}, {otherEtcdRows(), askOtherEtcd}, {voterSuccessorRows(), askVoterSuccessor}, {agentlessRows(), askReverted}}
}

func TestOtherCluster(t *testing.T)         { checkAs(t, otherClusterRows(), askOtherCluster) }
func TestOtherEtcd(t *testing.T)            { checkAs(t, otherEtcdRows(), askOtherEtcd) }
func TestVoterServesSuccessor(t *testing.T) { checkAs(t, voterSuccessorRows(), askVoterSuccessor) }
func TestAgentlessQuorum(t *testing.T)      { checkAs(t, agentlessRows(), askReverted) }

func askOtherCluster(o Observation) string { return fmt.Sprint(OtherCluster(o, o.Reports[0]) != "") }

func hearsOnly(r cluster.Report) opt {
	r.Cluster, r.Name, r.PeerURL = cmp.Or(r.Cluster, "test"), "b", at("b")
	return func(o *Observation) { o.Reports = []cluster.Report{r} }
}

func otherClusterRows() map[string]row {
	of := func(identity string) opt {
		return hearsOnly(cluster.Report{Charter: &cluster.Charter{Epoch: 2, Lineage: identity}})
	}
	own := ended(data(1)).Disk
	noLedger := ledger(func(l *Ledger) { l.Charter = cluster.Absent[cluster.Charter]() })
	isNew := func(opts ...opt) Observation { return ended(noLedger, peers("a"), of("e1"), and(opts...)) }
	return map[string]row{
		"a later epoch":                       {ended(data(1), of("e1")), "false"},
		"another name":                        {ended(data(1), hearsOnly(cluster.Report{Cluster: "x"})), "true"},
		"a namesake":                          {ended(data(1), of("other")), "true"},
		"the data has no identity":            {ended(data(1), disk(func(d *cluster.Disk) { d.Stamp.Charter.Nonce = "" }), of("other")), "true"},
		"without data":                        {ended(of("other")), "true"},
		"without a ledger":                    {ended(data(1), noLedger, of("other")), "true"},
		"a restore after the ledger was lost": {ended(data(1), of(lostIdentity(own.ClusterID))), "false"},
		"an old member after that restore":    {ended(record(func(c *cluster.Charter) { c.Lineage = lostIdentity(own.ClusterID) }), hearsOnly(cluster.Report{Disk: own})), "false"},
		"a new cluster is called":             {isNew(), "true"},
		"by a member without its store":       {isNew(hearsOnly(cluster.Report{Disk: own})), "true"},
		"by a new machine":                    {isNew(hearsOnly(cluster.Report{})), "false"},
		"by a listed peer":                    {isNew(peers("a", "b")), "false"},
		"discovery fails":                     {isNew(func(o *Observation) { o.View = cluster.Unknown[cluster.View]() }), "false"},
		"the store is unread":                 {isNew(unknownCharter), "false"},
		"there is no store":                   {isNew(noStore), "false"},
		"this node has data":                  {isNew(data(1)), "false"},
	}
}

// askOtherEtcd asks about an etcd of cluster 999 whose only member is b.
func askOtherEtcd(o Observation) string { return fmt.Sprint(IsOtherEtcd(o, 999, voters("b"))) }

func otherEtcdRows() map[string]row {
	sameID := and(data(1), disk(func(d *cluster.Disk) { d.ClusterID = 999 }))
	return map[string]row{
		"b is a member":           {ended(), "false"},
		"it is not":               {ended(checkpoint(voter("a"))), "true"},
		"the list is out of date": {ended(checkpoint(voter("a")), sameID), "false"},
		"nothing is known":        {ended(unknownCheckpoint), "false"},
		"the data has another ID": {ended(unknownCheckpoint, data(1)), "true"},
		"it has the same":         {ended(unknownCheckpoint, sameID), "false"},
	}
}

// askVoterSuccessor asks about an answer from the reported address, and about a call.
func askVoterSuccessor(o Observation) string {
	r := o.Reports[0]
	return fmt.Sprint(VoterServesSuccessor(o, r, at("b")), VoterServesSuccessor(o, r, ""))
}

func voterSuccessorRows() map[string]row {
	const yes, no = "true false", "false false"
	serves := func(opts ...opt) Observation {
		next := &cluster.Stamp{Epoch: 2, Charter: cluster.Charter{Epoch: 2, Lineage: "e1"}}
		return ended(data(1), local(voters("a", "b")...), hearsOnly(cluster.Report{Disk: cluster.Disk{Stamp: next}, Etcd: cluster.EtcdState{Healthy: true}}), and(opts...))
	}
	b := func(f func(*cluster.Report)) opt { return says("b", f) }
	return map[string]row{
		"a voter":                   {serves(), yes},
		"etcd has not started here": {serves(local(), disk(func(d *cluster.Disk) { d.Members = voters("a", "b") })), yes},
		"a removed member":          {serves(local(voter("a"))), no},
		"one that has moved":        {serves(local(cluster.Member{Name: "b", PeerURLs: []string{at("x")}})), no},
		"a drill at its address":    {serves(b(func(r *cluster.Report) { r.Name = "d" })), no},
		"or on its machine":         {serves(b(func(r *cluster.Report) { r.PeerURL = at("x") })), no},
		"it does not serve":         {serves(b(func(r *cluster.Report) { r.Etcd.Healthy = false })), no},
		"it has no data":            {serves(b(func(r *cluster.Report) { r.Disk.Stamp = nil })), no},
		"it serves this epoch":      {serves(b(func(r *cluster.Report) { r.Disk.Stamp.Charter.Epoch = 1 })), no},
		"or an overtaken one":       {serves(func(o *Observation) { o.Copy.Takeovers, o.Copy.TakenAt = 1, 1 }), no},
	}
}

func agentlessRows() map[string]row {
	answer := func(urls ...string) opt { return func(o *Observation) { o.Strangers = urls } }
	both, withLearner := answer(at("b"), at("c")), []cluster.Member{voter("a"), voter("b"), learner("c")}
	return map[string]row{
		"a quorum":         {leftover(lost("b", "c"), both), "quorum_without_agents"},
		"overridden":       {leftover(lost("b", "c"), both, overridden), "recover_from_survivor"},
		"one etcd":         {leftover(lost("b", "c"), answer(at("b"))), "recover_from_survivor"},
		"one is a learner": {leftover(lost("b", "c"), both, checkpoint(withLearner...), local(withLearner...)), "recover_from_survivor"},
	}
}
