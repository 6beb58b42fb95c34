package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestReport(t *testing.T) { checkAs(t, reportRows(), askReport) }

// askReport prints the parts of a report that depend on a condition.
func askReport(o Observation) string {
	r := Report(o, Decide(o))
	_, why := Readiness(o)
	return fmt.Sprintf("ready=%t (%s) invitations=%d view=%t record=%t stale=%t%s", r.Ready, why, len(r.Invitations), r.ViewHash != "", r.Charter != nil, !r.Stale.Since.IsZero(), r.Care.Torn)
}

func reportRows() map[string]row {
	inviting := func(o *Observation) { o.Invitations = map[cluster.MemberID]string{9: "disk"} }
	stale := func(o *Observation) { o.Process.Stale = cluster.Stale{Why: StaleCA, Since: noon.Add(-time.Second)} }
	notReady := func(why string) string {
		return "ready=false (" + why + ") invitations=0 view=true record=true stale=false"
	}
	torn := and(leads("b", voters("a", "b", "c")...), says("b", func(r *cluster.Report) { r.Care.Torn = " torn" }))
	listing := func(o *Observation) { o.Members = cluster.Known(voters("a", "b", "c")) }
	unmarked := ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() })
	return map[string]row{
		"the leader":                      {house3(inviting, stale), "ready=true () invitations=1 view=true record=true stale=true"},
		"a former leader":                 {leftover(following, inviting, sourceDown), "ready=true () invitations=0 view=false record=true stale=false"},
		"before adoption":                 {see(unstamped, following), "ready=true () invitations=0 view=true record=false stale=false"},
		"a voter beside differing hashes": {leftover(following, listing, torn), "ready=true () invitations=0 view=true record=true stale=false torn"},
		"a non-member beside them":        {ended(torn), notReady("etcd is not running")},
		"no etcd":                         {ended(), notReady("etcd is not running")},
		"another's data":                  {leftover(following, disk(func(d *cluster.Disk) { d.Stamp.Cluster = "x" })), notReady("its data belongs to another cluster")},
		"no answer":                       {leftover(unknownEtcd), notReady("etcd does not answer")},
		"a refused login":                 {leftover(denied), "ready=true () invitations=0 view=true record=true stale=false"},
		"a learner's refused login":       {leftover(denied, etcd(func(e *cluster.EtcdState) { e.Learner = true })), notReady("this member is a learner")},
		"a new pod's refused login":       {leftover(denied, func(o *Observation) { o.Process.Unreached = true }), notReady("etcd rejects this agent's credentials; check --etcd-user and --etcd-password-file")},
		"no leader":                       {leftover(), notReady("etcd has no leader")},
		"a learner":                       {leftover(following, etcd(func(e *cluster.EtcdState) { e.Learner = true })), notReady("this member is a learner")},
		"a pod that is not reached":       {leftover(following, func(o *Observation) { o.Process.Unreached = true }), notReady("the other voters have not all connected to this pod's new address")},
		"an unmarked epoch":               {leftover(following, unmarked), notReady("the epoch is not ready: waiting for a majority of its initial members to vote")},
	}
}
