package plan

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// This file says when the leader's agent must write the stored member list.

// joinerListedFor is how long the stored list may name a joining node that etcd has not added. On a
// slow store the write outlasts ActFresh, so only a later round can add the node.
const joinerListedFor = time.Minute

func checkpointOutdated(o Observation) bool {
	return !isStored(o, o.Members.Value()) && listedJoiner(o) == ""
}

// isStored reports that the stored list has these members, and what is known of them now.
func isStored(o Observation, members []cluster.Member) bool {
	stored := o.Ledger.Checkpoint.Value()
	sameTLS := !o.Settings.HasLedger() || stored.MutualTLS == o.Settings.Protection.MutualTLS
	return sameTLS && !stored.Copied && sameMembers(stored.Members, members) && maps.Equal(stored.Volumes, volumes(o, members)) &&
		slices.Equal(stored.BackupOnly, backupOnlyAmong(o, members)) &&
		(!o.Settings.HasLedger() || slices.Equal(stored.Vetoers, vetoers(o, members)) && stored.Site == siteToStore(o))
}

// listedJoiner returns the peer URL of the joining node that this leader has just stored beside
// etcd's members, or "". A list from an earlier term does not count: another leader may have
// replaced it since this agent read it.
func listedJoiner(o Observation) string {
	stored := o.Ledger.Checkpoint.Value()
	if stored.Term != o.Etcd.Value().Term || !within(o.Now.Sub(stored.At), joinerListedFor) {
		return ""
	}
	for _, m := range stored.Members {
		for _, u := range m.PeerURLs {
			if isStored(o, withJoiner(o, u)) {
				return u
			}
		}
	}
	return ""
}

func withJoiner(o Observation, peerURL string) []cluster.Member {
	return append(slices.Clone(o.Members.Value()), cluster.Member{PeerURLs: []string{peerURL}, Learner: true})
}

// addSteps store a joining node before etcd adds it. A list that lacks a member could one day
// prove a loss that is none.
func addSteps(o Observation, joiner cluster.Report) []Step {
	add := AddLearner{joiner.Name, joiner.PeerURL, joiner.Disk.ID}
	if listedJoiner(o) == joiner.PeerURL {
		return []Step{add}
	}
	members := withJoiner(o, joiner.PeerURL)
	return []Step{WriteCheckpoint{Members: members, Vetoers: vetoers(o, members)}, add}
}

// PositionOutdated reports that this leader has yet to store its Raft position with the member list.
// An election adds no write, so the store would not show a revert to before it. A position that is
// ahead of the leader's is that of an abandoned history.
func PositionOutdated(o Observation) bool {
	stored, e := o.Ledger.Checkpoint.Value(), o.Etcd.Value()
	return o.IsKeeper() && OwnEpoch(o) == o.epoch() && o.Ledger.Checkpoint.Known() && (stored.Term != e.Term || stored.Index > e.Index)
}

// listOrRecord returns the stored member list. An epoch serves and acknowledges writes before its first list
// is stored: until then the bootstrap record has the site, the volumes and the vetoers.
func listOrRecord(o Observation) cluster.Checkpoint {
	if o.Ledger.Checkpoint.Absent() {
		c := o.Ledger.Charter.Value()
		return cluster.Checkpoint{Site: c.Site, Volumes: c.Volumes, Vetoers: c.Vetoers}
	}
	return o.Ledger.Checkpoint.Value()
}
