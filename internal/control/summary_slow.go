package control

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// slowness names the members that answer late. If the leader's agent has found
// the voter that is to blame, that is the better reason.
func (s Status) slowness() sighting {
	var names []string
	var fsync time.Duration
	for _, n := range s.Nodes {
		if n.Slow {
			names, fsync = append(names, n.Name), max(fsync, n.Fsync)
		}
	}
	if len(names) == 0 || slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Ailment == plan.SlowDisk }) {
		return sighting{}
	}
	var details []string
	if fsync > 0 {
		details = append(details, "an fsync takes up to "+max(fsync.Round(time.Millisecond), time.Millisecond).String())
	}
	reason := withClauses("the cluster has quorum, but etcd is slow on "+strings.Join(names, ", "), details)
	return seen(CodeQuorumSlow, reason, details...).on(names...)
}

// loading names the members whose etcd has not finished starting, in one clause or none.
func (s Status) loading() []string {
	names := s.names(func(n Node) bool { return n.Loading })
	if names == nil {
		return nil
	}
	return []string{"etcd is slow to start on " + strings.Join(names, ", ") + ", and may still be loading its database"}
}
