package control

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// slowness names the members that answer late, or returns "". If the leader's agent has found
// the voter that is to blame, that is the better reason.
func (s Status) slowness() string {
	var names []string
	var fsync time.Duration
	for _, n := range s.Nodes {
		if n.Slow {
			names, fsync = append(names, n.Name), max(fsync, n.Fsync)
		}
	}
	if len(names) == 0 || slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Ailment == plan.SlowDisk }) {
		return ""
	}
	why := "the cluster has quorum, but etcd is slow on " + strings.Join(names, ", ")
	if fsync > 0 {
		why += "; an fsync takes up to " + max(fsync.Round(time.Millisecond), time.Millisecond).String()
	}
	return why
}

// loading is a clause that names the members whose etcd has not finished starting, or "".
func (s Status) loading() string {
	var names []string
	for _, n := range s.Nodes {
		if n.Loading {
			names = append(names, n.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "; etcd is slow to start on " + strings.Join(names, ", ") + ", and may still be loading its database"
}
