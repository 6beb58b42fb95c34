package plan

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestSuccessor(t *testing.T) { checkAs(t, successorRows(), askSuccessor) }

func askSuccessor(o Observation) string {
	m, _ := Successor(o)
	return m.Name
}

// successorRows: a's etcd led term 5, and has exited.
func successorRows() map[string]row {
	three := func(opts ...opt) Observation { return see(keeping(voters("a", "b", "c")...), and(opts...)) }
	five := func(opts ...opt) Observation { return see(keeping(voters("a", "b", "c", "d", "e")...), and(opts...)) }
	stopped := func(name string) opt { return says(name, func(r *cluster.Report) { r.Etcd.Running = false }) }
	return map[string]row{
		"equal logs":                        {three(), "b"},
		"the longest log":                   {three(holds("c", 1, 5, 101)), "c"},
		"the last term comes first":         {three(holds("b", 1, 4, 900)), "c"},
		"a follower is in a later term":     {three(says("c", func(r *cluster.Report) { r.Etcd.Term = 6 })), ""},
		"a follower's log has a later term": {three(holds("c", 1, 6, 101)), ""},
		"one of five is in a later term":    {five(holds("e", 1, 6, 101)), ""},
		"one of three is unresponsive":      {three(silent("c")), ""},
		"one of three is stopped":           {three(stopped("c")), ""},
		"one of five is unresponsive":       {five(silent("b")), "c"},
		"the longest log is stopped":        {five(holds("e", 1, 5, 900), stopped("e")), "b"},
		"another cluster's member":          {five(holds("b", 2, 9, 900)), "c"},
		"a learner has the longest log":     {see(keeping(voter("a"), voter("b"), voter("c"), learner("d")), holds("d", 1, 5, 900)), "b"},
		"a copy of the leader's own disk":   {three(says("x", func(r *cluster.Report) { r.Disk, r.Etcd.Running = diskOf("a", 1, 5, 900), true })), "b"},
		"equal logs, the preferred zone":    {three(inRegions("1", "1", "2"), leaderZones("2")), "c"},
		"equal logs, the largest region":    {five(inRegions("1", "2", "2", "1", "1")), "d"},
		"a longer log, a smaller region":    {five(inRegions("1", "2", "2", "1", "1"), holds("c", 1, 5, 101)), "c"},
		"two voters":                        {see(keeping(voters("a", "b")...)), ""},
		"it was a follower":                 {three(following), ""},
	}
}
