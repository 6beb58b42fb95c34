package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// This file judges the voters: whether they are a quorum, and what they lack if they are.

// outage says why there is no quorum, as far as is known. It is nil if there is one.
func (f facts) outage() []sighting {
	var g sighting
	switch {
	case f.Voters == 0 && f.Epoch == 0 && !f.some(func(n Node) bool { return n.Epoch > 0 }):
		g.code = CodeNotBootstrapped
	case f.Proven, f.led && f.Tolerance >= 0:
		return nil
	case f.led:
		g.code = CodeQuorumLost
	default:
		g.code = CodeNoLeader
	}
	if f.Fatal.Index > 0 {
		g.code, g.details = CodeFatalEntry, []string{fmt.Sprintf("the request is %s, at Raft index %d", cmp.Or(f.Fatal.Request, "unknown"), f.Fatal.Index)}
	} else if names := f.names(func(n Node) bool { return n.Loading }); names != nil {
		g.details = []string{"etcd is slow to start on " + strings.Join(names, ", ") + ", and may still be loading its database"}
	}
	return []sighting{g}
}

// well counts the voters against which nothing speaks.
func (s Status) well() int { return s.Healthy + s.Vouched + s.Unchecked }

// isCounted is false if a quorum is proven, and who else is in it is not known.
func (s Status) isCounted() bool { return 2*s.well() > s.Voters }

// mute are the voters whose agents do not answer while their etcds are well. If no leader's agent
// accounts for a proven quorum, those of which nothing is known are among them.
func (f facts) mute() []string {
	mayBeWell := f.Proven && (!f.led || !f.isCounted())
	return f.names(func(n Node) bool { return n.Unresponsive() && n.Role != "learner" && (n.Vouched || mayBeWell) })
}

func (f facts) isLearningOfOthers() bool { return f.Starting && f.mute() != nil }

func (f facts) lacksLeadersAgent() bool {
	return !f.led && f.isCounted() && f.mute() == nil && !f.some(Node.hasOwnFinding)
}

// idleLeader names the leader, whose agent responds but has not taken charge. With --backup-only, any agent may.
func (f facts) idleLeader() []sighting {
	return seenIf(f.lacksLeadersAgent(), f.names(func(n Node) bool { return !f.BackupOnly && n.Votes() && n.MemberID == f.leaderID })...)
}

// hasOwnFinding reports that a voter neither counts as healthy nor leads, and that the cure is an earlier finding's.
func (n Node) hasOwnFinding() bool {
	return n.Votes() && (n.Stall != "" || n.Health == "denied" || n.Health == stuck || n.Health == refuses)
}

func (f facts) unhealthyVoters() []sighting {
	mute := f.mute()
	g := sighting{nodes: f.labels(Node.isUnhealthyVoter), details: f.holdups()}
	switch {
	case f.isLearningOfOthers(): // only the voters whose own agents say so are known to be unhealthy
		g = sighting{nodes: f.labels(func(n Node) bool { return n.isUnhealthyVoter() && !n.Unresponsive() })}
		if g.nodes == nil {
			return nil
		}
	case f.isCounted() && f.well() < f.Voters:
		isKnownUnhealthy := func(name string) bool { return !slices.Contains(mute, name) }
		if !slices.ContainsFunc(g.nodes, isKnownUnhealthy) { // no leader's agent watches them
			g.variant = healthUnknown
		}
	case f.isCounted() || mute != nil:
		return nil
	}
	if f.some(Node.hasOwnFinding) {
		g.nodes = f.labels(func(n Node) bool { return n.isUnhealthyVoter() && !n.hasOwnFinding() })
		if g.nodes == nil {
			return nil
		}
	}
	return []sighting{g}
}

// stoppingVoters come after whatever is missing already.
func (f facts) stoppingVoters() []sighting {
	names := f.labels(func(n Node) bool { return n.Stopping && n.Votes() })
	if names == nil {
		return nil
	}
	return []sighting{{variant: stopping, nodes: names, before: CodeQuorumSlow}}
}

func (f facts) missingVoters() []sighting {
	if f.onlyLacksVoters() {
		return []sighting{{details: f.holdups()}}
	}
	return seenIf(f.lacksVoters())
}

func (s Status) lacksVoters() bool { return s.Voters > 0 && s.Voters < s.Size }

// onlyLacksVoters reports that there are too few voters, and that none of them or of their agents is absent.
func (f facts) onlyLacksVoters() bool {
	return f.lacksVoters() && f.mute() == nil && f.unhealthyVoters() == nil && !f.lacksLeadersAgent()
}

// holdups say why a cluster that lacks voters does not get them.
func (s Status) holdups() (all []string) {
	for _, n := range s.Nodes {
		switch {
		case n.isSlowLearner() && n.Fsync >= plan.SlowFsync:
			all = append(all, "the learner "+n.Name+" is slow: an fsync takes "+n.Fsync.Round(time.Millisecond).String())
		case n.isSlowLearner():
			all = append(all, "the learner "+n.Name+" is slow")
		case n.Role == "leader" && n.StoreFails:
			all = append(all, "no member is added or replaced while the store fails")
		}
	}
	return all
}

// slowMembers answer late, or have very slow disks. If the leader's agent has found the voter that is to blame, that is the better finding.
func (f facts) slowMembers() []sighting {
	var g sighting
	var fsync time.Duration
	for _, n := range f.Nodes {
		if n.isSlow() {
			g.nodes, fsync = append(g.nodes, n.Name), max(fsync, n.Fsync)
		}
	}
	if g.nodes == nil || f.some(func(n Node) bool { return n.Ailment == plan.SlowVoter }) {
		return nil
	}
	if fsync > 0 {
		g.details = []string{"an fsync takes up to " + max(fsync.Round(time.Millisecond), time.Millisecond).String()}
	}
	return []sighting{g}
}
