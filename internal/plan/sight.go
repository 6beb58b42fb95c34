package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Sight is what this node has seen of the cluster's quorum, in its own etcd or in reports.
type Sight struct {
	// Seen says that this agent has seen a quorum since it started.
	Seen bool `json:"seen,omitempty"`
	// LostAt is since when it has seen none, and UnlistedAt since when it has seen one that the
	// discovery provider does not list. Each is zero otherwise.
	LostAt     time.Time `json:"lost_at,omitzero"`
	UnlistedAt time.Time `json:"unlisted_at,omitzero"`
	// GatheredAt is since when all remaining members have responded without a quorum and without
	// progress, or zero. Commit is the highest commit index that their logs have shown meanwhile.
	GatheredAt time.Time `json:"gathered_at,omitzero"`
	Commit     uint64    `json:"commit,omitempty"`
	// Stranger says that the provider has been wrong in that way, so its list proves no loss. It
	// outlives the agent, and ends when the node sees a quorum that is listed.
	Stranger bool `json:"stranger,omitempty"`
}

// After returns s after a round's observation. reached says that the node has found the cluster
// that vetoed it, and need not remember the veto.
func (s Sight) After(o Observation) (_ Sight, reached bool) {
	o = o.withAnswers()
	if !o.quorumLives() {
		next := Sight{Seen: s.Seen, LostAt: cmp.Or(s.LostAt, o.Now), Stranger: s.Stranger}
		if allRespond(o) {
			if next.GatheredAt, next.Commit = cmp.Or(s.GatheredAt, o.Now), max(s.Commit, highestCommit(o)); next.Commit > s.Commit {
				next.GatheredAt = o.Now
			}
		}
		return next, false
	}
	next := Sight{Seen: true, Stranger: s.Stranger}
	if !o.Ledger.Charter.Known() || !SeesQuorumOf(o, o.epoch()) {
		return next, false
	}
	switch listed, voters := listedVoters(o); {
	case o.View.Unknown(), voters == 0:
	case listed >= cluster.Quorum(voters):
		return Sight{Seen: true}, true
	default:
		next.UnlistedAt = cmp.Or(s.UnlistedAt, o.Now)
		next.Stranger = s.Stranger || o.Now.Sub(next.UnlistedAt) >= unlistedFor
	}
	return next, o.Etcd.Value().HasQuorum()
}

// listedVoters counts the voters whose machines the provider lists, or is about to terminate.
func listedVoters(o Observation) (listed, voters int) {
	v := o.View.Value()
	for _, m := range o.lastMembers() {
		if m.vote != isVoter {
			continue
		}
		voters++
		ending := slices.ContainsFunc(v.Left, func(p cluster.Peer) bool { return p.Name == m.Name && p.State == cluster.Terminating })
		if ending || mayBeAmong(o, m.Member, v.Peers) {
			listed++
		}
	}
	return listed, voters
}

// SeesQuorumOf reports that this node or an agent that answers has read from the quorum of that
// epoch or an earlier one.
func SeesQuorumOf(o Observation, e cluster.Epoch) bool {
	own := OwnCharter(o)
	return slices.ContainsFunc(o.answers(), func(r cluster.Report) bool { return r.Etcd.HasQuorum() && r.Disk.Epoch() <= e && IsKin(r, own) })
}

// isStranger reports that this node has seen the cluster alive against its provider's word.
func isStranger(o Observation) bool {
	return o.Sight.Stranger || o.Fence.Veto.Quorum || o.Copy.Claims.Veto.Quorum
}

// amongStrangers reports that this node's provider has been wrong about the cluster. A new machine
// takes that over from the empty peers with which it would restore.
func amongStrangers(o Observation) bool {
	return o.Sight.Stranger || o.Disk.State == cluster.DiskEmpty && slices.ContainsFunc(o.Reports, func(r cluster.Report) bool {
		_, listed := o.View.Value().PeerAt(o.Self.Scheme, r.PeerURL)
		return r.Stranger && listed
	})
}
