package plan

import (
	"slices"
	"time"
)

// Only the leader's agent changes members and orders snapshots, and it needs the ledger for both.
// If the store refuses that one machine, leadership moves to a voter whose test write has passed.
// While the store fails for every machine, nothing moves.

const (
	// storelessFor is how long the ledger must have failed the leader's agent.
	storelessFor = 90 * time.Second
	// retriedSince is how old the other voter's test must be. The leader's agent has tried again since,
	// so the test is not just the first request after an outage.
	retriedSince = 45 * time.Second
)

// LeaderStoreless is the reason for that transfer.
const LeaderStoreless Code = "leader_store_failing"

func leaveStoreless(o Observation, h house) (Decision, bool) {
	fails := o.Care.Own.Ledger.FailsFor
	if fails < storelessFor || within(o.Now.Sub(o.Care.Unburdened), burdened) {
		return Decision{}, false
	}
	able := slices.DeleteFunc(slices.Clone(h.voters), func(s standing) bool {
		r, _ := o.reportOf(s.Member)
		tested := r.Care.Ledger.TestedAgo
		knowsPause := r.Lock != nil && r.Lock.Held(o.Now)
		return tested < retriedSince || tested > fails || knowsPause || s.leadsPoorly(o)
	})
	to, found := fittest(o, h, able)
	return do(VerbKeep, LeaderStoreless, nil, TransferLeadership{To: to.ID, Name: to.Label()}), found
}

// isStoreless reports that the ledger fails the voter's agent, and not ours.
func (s standing) isStoreless(o Observation) bool {
	r, _ := o.reportOf(s.Member)
	return r.Care.Ledger.FailsFor > 0 && o.Care.Own.Ledger.FailsFor == 0
}
