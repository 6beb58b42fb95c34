package plan

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// Our log ends at index 100 of term 5.
func TestOutvoted(t *testing.T) {
	went := func(name string, term, index, commit uint64) opt {
		return and(holds(name, 1, term, index), committed(name, commit))
	}
	b, c := went("b", 4, 150, 100), went("c", 4, 150, 150)
	healthy := func(o *Observation) { o.Etcd = cluster.Known(cluster.EtcdState{Healthy: true}) }
	for name, row := range map[string]struct {
		opts []opt
		want bool
	}{
		"a quorum has gone on in an earlier term": {[]opt{b, c}, true},
		"one has, which Raft allows":              {[]opt{b, went("c", 6, 150, 150)}, false},
		"they have gone on in our term":           {[]opt{went("b", 5, 150, 150), went("c", 5, 150, 150)}, false},
		"one has not committed our last index":    {[]opt{went("b", 4, 150, 99), c}, false},
		"one has a commit index beyond its log":   {[]opt{went("b", 4, 99, 150), c}, false},
		"one is of another etcd cluster":          {[]opt{b, c, diskAt("c", func(d *cluster.Disk) { d.ClusterID++ })}, false},
		"one is a learner":                        {[]opt{b, c, checkpoint(voter("a"), voter("b"), learner("c"))}, false},
		"two of five":                             {[]opt{b, c, checkpoint(voters("a", "b", "c", "d", "e")...)}, false},
		"our data is not quorate's": {[]opt{b, c, func(o *Observation) {
			c := o.Ledger.Charter.Value()
			c.Seed.ClusterID, o.Disk.Stamp = o.Disk.ClusterID, nil
			o.Ledger.Charter = cluster.Known(c)
		}}, false},
		"our etcd has quorum":             {[]opt{b, c, healthy}, false},
		"our data is of an earlier epoch": {[]opt{charter(2, "a", "b", "c"), holds("b", 2, 4, 150), committed("b", 150), holds("c", 2, 4, 150), committed("c", 150)}, false},
	} {
		if got := Outvoted(ended(data(1), and(row.opts...))); (got != "") != row.want {
			t.Errorf("%s: got %q, want evidence: %t", name, got, row.want)
		}
	}
}
