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

// quorumEnded says that there is nobody to wait for during the founding wait: an operator has
// ordered a takeover, or there is positive evidence of the quorum's end. That evidence may mislead,
// so it counts only if the members would veto a claim and the stored log stands still.
// It shortens that wait and nothing else: recovery still has to prove every loss.
func quorumEnded(o Observation) bool {
	return tookOver(o) || o.Ledger.Still >= logStopped+o.Settings.ShipDelay() && o.Ledger.Grew.IsZero() &&
		quorumDestroyed(o) && allAccountedFor(o) && wouldHaveVetoed(o, goneMembers(o))
}

// WatchesLog says that the agent should measure Ledger.Still and Ledger.Grew.
func WatchesLog(o Observation) bool { return wouldRecover(o) }

// quorumDestroyed says that so many of the last voters' disks are destroyed that the rest are no
// quorum, and that each of the rest answers with its data.
func quorumDestroyed(o Observation) bool {
	voters, left := 0, 0
	for _, s := range o.lastMembers() {
		holds := s.holds()
		if !holds && !destroyed(o, s) {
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

// destroyed says that the member's machine is reported terminated, or reports an empty disk itself.
// A machine that is merely absent from the list does not count. Nor does an empty disk while any
// node has data: after a power failure, the other disks may only be mounted later than that one.
func destroyed(o Observation, s lastMember) bool {
	v := o.View.Value()
	return listedTerminated(o, s.Member) || v.Authoritative && slices.Contains(v.Terminated, s.Name) ||
		s.wiped() && newestHolder(o).Name == ""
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
