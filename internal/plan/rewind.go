package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// RewindObstacle returns why the leader's agent cannot rewind the cluster now, or "".
func RewindObstacle(o Observation) string {
	h := survey(o)
	switch {
	case !o.Settings.HasStore:
		return "the cluster has no store: set --store"
	case !o.Ledger.Ready.Known(), o.Ledger.Roll.Unknown(), !sameMembers(o.Ledger.Checkpoint.Value().Members, o.Members.Value()):
		return "the ledger has not been read yet, or is being updated: try again"
	case o.Ledger.Roll.Value().Open():
		return "a rolling restart or upgrade is in progress: wait for it or cancel it"
	case len(h.learners) > 0:
		return h.learners[0].Label() + " is joining: wait until it votes"
	}
	for _, s := range h.voters {
		i := slices.IndexFunc(o.answers(), func(r cluster.Report) bool { return s.Listens(r.PeerURL) })
		switch {
		case i < 0, !s.healthy:
			return s.Label() + " or its agent is down: every voter must take part"
		case o.answers()[i].Etcd.Foreign:
			return "quorate did not start the etcd of " + s.Label() + " and will not stop it"
		case s.leaving:
			return s.Label() + " is leaving: wait until it is removed"
		}
	}
	return rewindEtcdObstacle(o)
}

// RewindCharter returns the bootstrap record of a rewind. Its initial members are exactly the
// current voters, and each stops its old etcd before it starts the new one. The new epoch
// therefore has no quorum until the old one has lost its own.
func RewindCharter(o Observation, seed cluster.Seed, operator string) cluster.Charter {
	// The bump counts from the present, which may be several bumps ahead of the seed.
	seed.Bump = revisionBump + uint64(max(0, o.Etcd.Value().Revision-seed.Rewind.Revision))
	return newCharter(o, o.epoch()+1, currentVoters(o), seed, fmt.Sprint(operator, " rewound the cluster to revision ", seed.Rewind.Revision))
}

// currentVoters names the voters as their agents do, sorted by name.
func currentVoters(o Observation) (all []cluster.Founder) {
	for _, r := range o.answers() {
		if slices.ContainsFunc(o.Members.Value(), func(m cluster.Member) bool { return m.Listens(r.PeerURL) }) {
			all = append(all, cluster.Founder{Name: r.Name, PeerURL: r.PeerURL})
		}
	}
	slices.SortFunc(all, func(a, b cluster.Founder) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// rewind writes a prepared bootstrap record, if the voters are still the same. That one write
// switches the cluster: a crash before it leaves the old state, and one after it the new.
func rewind(o Observation) (Decision, bool) {
	c := o.Rewind
	if c == nil || c.Epoch != o.epoch()+1 || RewindObstacle(o) != "" || !slices.Equal(c.Founders, currentVoters(o)) {
		return Decision{}, false
	}
	return do(VerbRewind, "rewind_prepared", []any{c.Reason}, WriteCharter{Charter: *c}), true
}
