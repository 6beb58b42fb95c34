package plan

import "github.com/quorate/quorate/internal/cluster"

// SpentBy returns the identities under which a disk with that member's data may have voted in an epoch.
func SpentBy(member cluster.MemberID, e cluster.Epoch) []string {
	return []string{founderIdentity(e), member.String()}
}
