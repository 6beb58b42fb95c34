package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// logStopped is how long the stored log must stand still. Under writes it grows twice a
// second, and another member takes over from a failed shipper within 3 s.
const logStopped = 4 * time.Second

// ShipDelay is how much longer than by default a write may wait for its upload.
func (s Settings) ShipDelay() time.Duration { return max(s.ShipEvery-cluster.ShipEvery, 0) }

// quorumEnded says that there is nobody to wait for during the founding wait: the quorum is
// reported terminated, and the stored log has stopped, or an operator has ordered a takeover.
// It shortens that wait and nothing else: recovery still has to prove every loss.
func quorumEnded(o Observation) bool {
	return tookOver(o) || o.Ledger.Still >= logStopped+o.Settings.ShipDelay() && o.Ledger.Grew.IsZero() && quorumTerminated(o) && allAccountedFor(o)
}

// WatchesLog says that the agent should measure Ledger.Still and Ledger.Grew.
func WatchesLog(o Observation) bool { return wouldRecover(o) }

// quorumTerminated says that the discovery provider lists so many of the last voters as
// terminated that the rest are no quorum, and that each of the rest answers with its data.
// A machine that is merely absent from the list does not count.
func quorumTerminated(o Observation) bool {
	voters, left := 0, 0
	for _, s := range suspects(o) {
		_, holds := holder(o, s)
		if !holds && !listedTerminated(o, s.Member) {
			return false
		}
		if s.Learner {
			continue
		}
		voters++
		if holds {
			left++
		}
	}
	return left < cluster.Quorum(voters)
}

func listedTerminated(o Observation, m cluster.Member) bool {
	p, _ := o.View.Value().Peer(m.Name)
	return o.View.Value().Authoritative && p.State == cluster.Terminated && m.Listens(p.PeerURL(o.Self.Scheme))
}

// allAccountedFor says that every listed address has been tried, that no terminated machine
// answers, and that every other one has said what its disk holds. The last member list may
// lack a member, and the founding wait would give that one time to answer.
func allAccountedFor(o Observation) bool {
	v := o.View.Value()
	if len(o.Untried)+len(o.Strangers)+len(o.Others)+len(o.Distrusted)+len(v.Left) > 0 {
		return false
	}
	answers := o.answers()
	return !slices.ContainsFunc(v.Peers, func(p cluster.Peer) bool {
		i := slices.IndexFunc(answers, func(r cluster.Report) bool { return r.Name == p.Name })
		if p.State == cluster.Terminated {
			return i >= 0
		}
		return i < 0 || answers[i].Disk.State == cluster.DiskUnread
	})
}
