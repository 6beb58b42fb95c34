package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// quorumEnded reports that the recovery need not wait for other agents: an operator has ordered a
// takeover, or the platform has destroyed the quorum and everybody else has responded. An empty
// disk counts here only while no node has data. Recovery still has to prove every loss.
func quorumEnded(o Observation) bool {
	return tookOver(o) || o.Ledger.Still >= logStopped+o.Settings.ShipDelay() && o.Ledger.Grew.IsZero() &&
		quorumDestroyed(o) && (newestHolder(o).Name == "" || !o.lastMembers().any(lastMember.wiped)) &&
		allAccountedFor(o) && wouldHaveVetoed(o, goneMembers(o))
}

// WatchesLog says that the agent should measure Ledger.Still and Ledger.Grew.
func WatchesLog(o Observation) bool { return wouldRecover(o) || isDeparture(o) }

// quorumDestroyed reports that the platform has destroyed so many disks that the rest are no
// quorum, and that each of the rest responds with its data.
func quorumDestroyed(o Observation) bool {
	voters, left := 0, 0
	for _, m := range o.lastMembers() {
		if !m.holds() && !destroyed(o, m) {
			return false
		}
		if m.Learner {
			continue
		}
		voters++
		if m.holds() {
			left++
		}
	}
	return left < cluster.Quorum(voters)
}

// destroyed reports that the platform itself vouches for the loss: EC2 calls the instance terminated,
// or the volume is gone from the Kubernetes namespace in which the member ran. Any other list may
// be wrong, and any other empty disk may be mounted late or belong to a namesake elsewhere.
func destroyed(o Observation, m lastMember) bool {
	if m.lostBy == byProviderName {
		return slices.Contains(o.View.Value().Terminated, m.Name)
	}
	return m.lostBy != byNobody && o.inMembersNamespace()
}

func listedTerminated(o Observation, m cluster.Member) bool {
	p, _ := o.View.Value().Peer(m.Name)
	return p.State == cluster.Terminated && m.Listens(p.PeerURL(o.Self.Scheme))
}

// allAccountedFor says that every listed address has been tried, that no terminated machine
// answers, and that every other one has said what its disk holds. The last member list may
// lack a member, and the founding wait would give that one time to answer.
func allAccountedFor(o Observation) bool {
	v := o.View.Value()
	if !o.View.Known() || len(o.Untried)+len(o.Strangers)+len(o.Others)+len(o.Distrusted)+len(v.Left) > 0 {
		return false
	}
	answers := o.answers()
	if slices.ContainsFunc(answers, func(r cluster.Report) bool { return slices.Contains(v.Terminated, r.Name) }) {
		return false
	}
	return !slices.ContainsFunc(v.Peers, func(p cluster.Peer) bool {
		i := slices.IndexFunc(answers, func(r cluster.Report) bool { return r.Name == p.Name })
		if p.State == cluster.Terminated {
			return i >= 0
		}
		return i < 0 || answers[i].Disk.State == cluster.DiskUnread
	})
}
