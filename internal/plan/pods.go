package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// The rules in this file are for machines that an orchestrator stops by itself, and that get a
// new address at each start: Kubernetes pods.

// addressSettles is how long clients may need to find a pod's new address: DNS caches the old
// one for 30 s, and gRPC's back-off has by then grown to about as much.
const addressSettles = 70 * time.Second

// stopMargin is the part of a grace period that is kept for stopping etcd.
const stopMargin = 15 * time.Second

// StopDelay is the longest time for which this node may go on after the signal to stop.
func StopDelay(o Observation) time.Duration {
	self, _ := o.peer()
	return max(self.Grace-stopMargin, 0)
}

// StopWaitsFor returns what this node should wait for after the signal to stop, or "".
// A member that is scaled away waits to be removed: its vote may be needed to remove the others.
// The others wait for that too. One that is being updated waits until the cluster and its clients can do without it.
func StopWaitsFor(o Observation) string {
	self, _ := o.peer()
	k, led, _ := o.keeper()
	switch {
	case o.Disk.State != cluster.DiskData || o.Disk.Removed || led && !listed(k.Members, o.Disk.MemberID):
		return ""
	case self.State == cluster.Terminating:
		return "the removal of its member"
	case len(cluster.Voters(o.Local)) > o.View.Value().Size: // a drain counts on every other vote
		return "the removal of the members that are scaled away"
	case !self.Outdated:
		return ""
	}
	var others, settled int
	var down []string
	for _, m := range otherVoters(o) {
		r, _ := o.reportOf(m)
		others++
		if !r.Etcd.Healthy {
			down = append(down, m.Label())
		} else if r.At.Sub(r.Launched) >= addressSettles || hasFirstAddress(o, r) {
			settled++
		}
	}
	switch {
	case others < 2: // the cluster stops with this member anyway
		return ""
	case others-len(down) < cluster.Quorum(others+1) && o.Etcd.Value().Healthy:
		return join2(down) + ", without which its stop would end the quorum"
	case len(o.lateDuringStop(o.Disk.MemberID)) > 0:
		return joinLabels(o.lateDuringStop(o.Disk.MemberID)) + " to respond promptly, because the quorum would need that"
	case settled == 0 && len(down) < others:
		return "clients to find the new address of another member"
	}
	return ""
}

// hasFirstAddress reports that a pod has run since before the cluster had any client.
func hasFirstAddress(o Observation, r cluster.Report) bool {
	return o.epoch() == 1 && r.Launched.Before(o.Ledger.Charter.Value().At)
}

func otherVoters(o Observation) []cluster.Member {
	return slices.DeleteFunc(cluster.Voters(o.Local), func(m cluster.Member) bool { return m.ID == o.Disk.MemberID })
}

// Unreaching returns the voters that have not connected to this agent since it started, and so
// may still dial its old address. A voter whose agent nobody reaches is down, and is left out.
func Unreaching(o Observation) (names []string) {
	for _, m := range otherVoters(o) {
		r, responds := o.reportOf(m)
		heardOf := slices.ContainsFunc(o.Reports, func(other cluster.Report) bool {
			return slices.ContainsFunc(m.PeerURLs, func(u string) bool { return !reachedAt(other, u).IsZero() })
		})
		if (responds || heardOf) && !reachedAt(r, o.Self.PeerURL).Equal(o.Self.Since) {
			names = append(names, m.Label())
		}
	}
	return names
}

// withHint adds to a wait without quorum the settings that may be its cause.
func withHint(o Observation, d Decision) Decision {
	hint := o.View.Value().Hint
	if o.Ledger.Charter.Absent() && o.Settings.BootstrapHint != "" {
		hint = o.Settings.BootstrapHint
	}
	if d.Verb == VerbWait && !o.quorumAnswers() {
		return d.adding(hint)
	}
	return d
}

// reachedAt returns the start of the agent at that address, as r's agent has seen it.
func reachedAt(r cluster.Report, peerURL string) time.Time {
	for u, started := range r.Reaches {
		if cluster.SameURL(u, peerURL) {
			return started
		}
	}
	return time.Time{}
}
