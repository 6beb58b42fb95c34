package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// storedAhead adds a joining node to the stored list, as the leader of that term did so long ago.
func storedAhead(name string, term uint64, ago time.Duration) opt {
	return func(o *Observation) {
		c := o.Ledger.Checkpoint.Value()
		c.Members = of(c.Members, cluster.Member{PeerURLs: []string{at(name)}, Learner: true})
		c.Vetoers, c.Term, c.At = vetoers(*o, c.Members), term, o.Now.Add(-ago)
		o.Ledger.Checkpoint = cluster.Known(c)
	}
}

func TestListedJoiner(t *testing.T) { check(t, listedJoinerRows()) }

func listedJoinerRows() map[string]row {
	const (
		adds     = "keep: adding a node as a learner (d): AddLearner{d}"
		rewrites = "keep: updating the member list in the store: WriteCheckpoint{2 members}"
	)
	justNow := storedAhead("d", 5, 12*time.Second)
	return map[string]row{
		"the write was slow":         {roomy(justNow), adds},
		"the last moment":            {roomy(storedAhead("d", 5, time.Minute-time.Second)), adds},
		"too long ago":               {roomy(storedAhead("d", 5, time.Minute)), rewrites},
		"in an earlier term":         {roomy(storedAhead("d", 4, time.Second)), rewrites},
		"another node is listed":     {roomy(storedAhead("e", 5, time.Second)), "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"},
		"two nodes are listed":       {roomy(justNow, storedAhead("e", 5, time.Second)), rewrites},
		"a voter is not listed":      {roomy(checkpoint(voters("a")...), justNow), rewrites},
		"the list is a copy's":       {roomy(justNow, copiedList), rewrites},
		"the list could not be read": {roomy(justNow, unknownCheckpoint), "keep: a joining node waits until the member list in the store can be read (d)"},
		"a voter is down for now":    {roomy(justNow, down("b", 0)), "keep: a joining node waits for more healthy voters: etcd refuses to add a member until then (d)"},
		"etcd has added the node": {roomy(justNow, func(o *Observation) { o.Members = cluster.Known(of(o.Members.Value(), unstarted(learner("d")))) }),
			"keep: updating the member list in the store: WriteCheckpoint{3 members}"},
	}
}
