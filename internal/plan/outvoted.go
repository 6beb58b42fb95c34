package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// Outvoted returns the evidence that a quorum of voters has committed other entries than this disk
// holds, or "". A leader has every entry that a quorum committed in an earlier term. So our last
// entry cannot be of a later term than their logs and yet lie within what they have committed,
// unless their disks were reverted and they went on without us. Our log would win the next election,
// and nobody could follow it.
func Outvoted(o Observation) string {
	d := o.Disk
	contradicts := func(r cluster.Report) bool {
		return r.Disk.ClusterID == d.ClusterID && r.Disk.Term < d.Term && min(r.Disk.Commit, r.Disk.Index) >= d.Index
	}
	if o.Etcd.Value().Healthy || !slices.ContainsFunc(o.Reports, contradicts) {
		return ""
	}
	o = withLedgerFromDisks(o)
	names := o.lastMembers().labels(func(m lastMember) bool { return m.vote == isVoter && m.holds() && contradicts(*m.holder) })
	if d.Stamp == nil || !holdsLog(o, d) || len(names) < max(2, sortVoters(o).quorum) {
		return ""
	}
	return fmt.Sprintf("the WAL ends at index %d of term %d, but %s have committed that index in an earlier term, as after a revert of their disks",
		d.Index, d.Term, strings.Join(names, " and "))
}
