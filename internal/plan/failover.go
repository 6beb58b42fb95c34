package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Successor picks the voter that should start an election at once, because the leader's etcd
// has exited. o is the last observation in which that etcd led, with reports fetched after the
// exit. It is the running voter with the longest log: every other one can vote for it.
// Between equal logs, leader placement decides.
//
// There is none if a member has reached a later term, or if the election could not be won.
func Successor(o Observation) (cluster.Member, bool) {
	led, voters := o.Etcd.Value(), cluster.Voters(o.Members.Value())
	var able []cluster.Report
	for _, r := range o.Reports {
		_, votes := cluster.ByID(voters, r.Disk.MemberID)
		switch {
		case r.Disk.ClusterID != led.ClusterID:
		case max(r.Etcd.Term, r.Disk.Term) > led.Term:
			return cluster.Member{}, false
		case votes && r.Disk.MemberID != led.MemberID && r.Etcd.Running:
			able = append(able, r)
		}
	}
	if !o.IsKeeper() || len(BackupOnlyMembers(o)) > 0 || len(able) < cluster.Quorum(len(voters)) {
		return cluster.Member{}, false
	}
	h := survey(o)
	best := slices.MaxFunc(able, func(a, b cluster.Report) int {
		return cmp.Or(cmp.Compare(a.Disk.Term, b.Disk.Term), cmp.Compare(a.Disk.Index, b.Disk.Index),
			comparePlaces(o, h, b.Disk.MemberID, a.Disk.MemberID), compareLogs(a, b))
	})
	return cluster.ByID(voters, best.Disk.MemberID)
}
