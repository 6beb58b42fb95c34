package gossip

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

const (
	callEvery         = time.Second
	callEveryNotReady = 200 * time.Millisecond
	// An agent that is called every second still calls back this often, to compare the clocks.
	callBackEvery = 8 * time.Second
	// calledWithin allows for the time that the caller's round takes.
	calledWithin = callEvery + 250*time.Millisecond
)

// callPause returns the time between two calls to another agent. Called with mu held.
func (gs *Gossip) callPause(c *contact, now time.Time) time.Duration {
	own := gs.Latest()
	if !own.Ready {
		return callEveryNotReady
	}
	guest := gs.guests[cluster.Address(c.peerURL)]
	if guest != nil && !c.clock.IsZero() && now.Sub(guest.at) < calledWithin && leavesCallsTo(own.Report, guest.report) {
		return callBackEvery
	}
	return callEvery
}

// leavesCallsTo chooses the caller among two agents with --backup-only, because one call carries both reports.
// Other agents decide by whom they can reach, so each makes its own calls.
//
// The agent that ships the log is the one that is called. A caller learns within a second that
// the other agent has exited, and can then take over.
func leavesCallsTo(own, other cluster.Report) bool {
	ships := func(r cluster.Report) bool { return r.Log != nil && r.Log.Shipping }
	if !own.BackupOnly || !other.BackupOnly || ships(other) {
		return false
	}
	return ships(own) || other.PeerURL < own.PeerURL
}
