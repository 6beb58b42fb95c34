package status

import (
	"math/bits"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// maxLinked is the most voters whose subsets linkedTolerance tries.
const maxLinked = 9

// linkedTolerance returns how many of the serving voters may fail, whichever they are, so that one of the
// rest still reaches a quorum. It is less than the count allows only if links between them are cut.
func linkedTolerance(members []cluster.Member, reports []cluster.Report, counted int) int {
	voters := cluster.Voters(members)
	cares := make([]cluster.Care, len(voters))
	for i, m := range voters {
		r, _ := cluster.First(reports, func(r cluster.Report) bool { return r.Etcd.MemberID == m.ID && r.Etcd.Healthy })
		cares[i] = r.Care
	}
	all := uint(1)<<len(voters) - 1
	reaches := slices.Repeat([]uint{all}, len(voters)) // for each voter, a bit for each that it reaches
	for i, a := range voters {
		for j, b := range voters {
			if i != j && cares[i].Links != nil && cares[j].Links != nil && cluster.Cut(cares[i].LinkTo(b.ID), cares[j].LinkTo(a.ID)) {
				reaches[i] &^= 1 << j
			}
		}
	}
	for failed := uint(1); failed <= all && len(voters) <= maxLinked; failed++ {
		leads := false
		for i, r := range reaches {
			leads = leads || failed&(1<<i) == 0 && bits.OnesCount(r&^failed) >= cluster.Quorum(len(voters))
		}
		if !leads {
			counted = min(counted, bits.OnesCount(failed)-1)
		}
	}
	return counted
}
