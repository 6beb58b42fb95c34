package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Succeeds reports that an agent or the second store tells of an epoch that ends the stamped one.
// Only the node's own store is believed without an identity.
func Succeeds(later cluster.Successor, s *cluster.Stamp) bool {
	return s != nil && later.Identity != "" && s.Charter.Identity() != "" && s.Place().Compare(later.Place()) == cluster.Earlier
}

// LaterEpoch returns what a report says about a later epoch of the stamped cluster.
func LaterEpoch(s *cluster.Stamp, r cluster.Report) (cluster.Successor, bool) {
	told := []cluster.Successor{r.Successor}
	if r.Charter != nil {
		told = append(told, SuccessorIn(*r.Charter, r.Name))
	}
	if r.Disk.Stamp != nil {
		told = append(told, SuccessorIn(r.Disk.Stamp.Charter, r.Name))
	}
	return cluster.First(told, func(x cluster.Successor) bool { return Succeeds(x, s) })
}

// VoterServesSuccessor reports that a voter of the local epoch serves a later one, which is therefore
// no drill. r must answer this node's call to the voter's recorded address: a drill on copies of the
// disks may claim that address from another network.
func VoterServesSuccessor(o Observation, r cluster.Report, calledAt string) bool {
	if r.Disk.Stamp == nil || !r.Etcd.HasQuorum() || !cluster.SameURL(r.PeerURL, calledAt) {
		return false
	}
	members := o.Local
	if len(members) == 0 {
		members = o.Disk.Members
	}
	return Succeeds(SuccessorIn(r.Disk.Stamp.Charter, r.Name), o.Disk.Stamp) && !o.Copy.Overtakes(r.Disk.Stamp.Place()) &&
		slices.ContainsFunc(cluster.Voters(members), func(m cluster.Member) bool { return m.Name == r.Name && m.Listens(calledAt) })
}

// SuccessorIn returns the statement, by that node, that c's epoch exists.
func SuccessorIn(c cluster.Charter, by string) cluster.Successor {
	return cluster.Successor{Identity: c.Place().Identity, Epoch: c.Epoch, Nonce: c.Nonce, Previous: c.Previous, By: by, Takeovers: c.Takeovers}
}

// HeardOver names an agent that has reported a later epoch than the local data's, unless the ledger
// has since shown that there is none.
func HeardOver(o Observation) string {
	for _, r := range o.Reports {
		if later, told := LaterEpoch(o.Disk.Stamp, r); told && o.Ledger.Charter.Unknown() {
			return later.By
		}
	}
	return o.ToldOver
}

// Superseded reports that the local data's epoch is over, by the ledger or by a takeover.
func Superseded(o Observation) bool { return fenced(o) || overtaken(o, o.Disk) || heardOvertaken(o) }
