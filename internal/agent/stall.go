package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// A node is stalled when its disk completes no write, or when the loop is stuck, so that the last
// round's facts no longer say how the node is. Nothing here touches the disk or waits for the loop.

const (
	// staleAfter is how long a round vouches for a ready node. Rounds are a second apart.
	staleAfter = 4500 * time.Millisecond
	// stuckAfter is how long any one activity may take, except those that copy a database.
	stuckAfter = time.Minute
	// hungAfter is how long a write may take. Without another member to send clients to,
	// they are left to wait for hungAloneAfter, which is longer than etcd's own timeout.
	hungAfter      = 3 * time.Second
	hungAloneAfter = 10 * time.Second
	stallCheck     = 250 * time.Millisecond
)

func (a *Agent) doing(what string) { a.node.Doing(node.Activity{What: what}) }

func (a *Agent) taking(s plan.Step) {
	a.node.Doing(node.Activity{What: plan.Describe(s), Step: true, Long: copiesDatabase(s)})
}

// stallFacts are what a stall is judged by.
type stallFacts struct {
	node.Activity
	ready    bool          // by the last round
	observed time.Time     // when that round began
	writing  time.Duration // of the test write that is in progress
	usual    time.Duration // of the last test write, unless another member serves promptly
	disk     string
}

// stall says why the node is stalled, or returns "".
func (f stallFacts) stall(now time.Time) string {
	var why []string
	if f.writing >= min(hungAfter+2*f.usual, hungAloneAfter) {
		why = append(why, fmt.Sprintf("the disk of %s has not completed a write for %s", f.disk, f.writing.Truncate(time.Second)))
	}
	age := now.Sub(f.observed)
	stale := f.ready && age > staleAfter && now.Sub(f.Served) > staleAfter
	switch stuck := f.What != "" && now.Sub(f.Began) > stuckAfter && !f.Long; {
	case stuck || stale && f.What != "" && now.Sub(f.Began) >= time.Second:
		why = append(why, fmt.Sprintf("the agent has been trying to %s for %s", f.What, now.Sub(f.Began).Truncate(time.Second)))
	case stale && f.What != "":
		why = append(why, fmt.Sprintf("the agent has not observed etcd for %s, and is now trying to %s", age.Truncate(time.Second), f.What))
	case stale:
		why = append(why, fmt.Sprintf("the agent has not observed etcd for %s", age.Truncate(time.Second)))
	}
	return strings.Join(why, "; ")
}

func (a *Agent) stallFacts(s *node.Snapshot) stallFacts {
	f := stallFacts{Activity: a.node.Activity(), ready: s.Ready, observed: s.Observation.Now, writing: a.care.Writing(), disk: a.node.Etcd.DataDir}
	if !slices.ContainsFunc(s.Observation.Reports, cluster.Report.ServesPromptly) {
		f.usual = a.care.LastWrite()
	}
	return f
}

// current is the last round's snapshot, corrected for a stall. Everything that tells others how
// this node is reads it.
func (a *Agent) current() *node.Snapshot {
	s := a.node.Latest()
	why := a.stallFacts(s).stall(time.Now())
	if why == "" {
		return s
	}
	stalled := *s
	stalled.Ready, stalled.NotReady = false, why
	stalled.Report.Ready, stalled.Report.Stall = false, why
	return &stalled
}

// watchStalls logs a stall and keeps the metrics current during it. While a step waits for the
// store or a member, it asks etcd in the loop's place, so that a node that serves stays ready.
func (a *Agent) watchStalls(ctx context.Context) {
	for ; ctx.Err() == nil; clock.Pause(ctx, 500*time.Millisecond) {
		s := a.current()
		if f := a.stallFacts(a.node.Latest()); f.ready && f.Step && time.Since(f.observed) > staleAfter/3 {
			asked := time.Now()
			read, cancel := context.WithTimeout(ctx, staleAfter/2)
			if a.etcd.ConfirmQuorum(read) {
				a.node.NoteServed(asked)
			}
			cancel()
		}
		var stall error
		if s.Report.Stall != "" {
			stall = errors.New(s.Report.Stall)
			a.metrics.publish(s, a.Status)
		}
		a.node.WarnOnce("this node is stalled and not ready", stall)
	}
}

// shedClients closes etcd's client connections for as long as its disk hangs. Clients would
// otherwise wait without an error, and their leases would expire. It logs in the background,
// because the log may be on that disk.
func (a *Agent) shedClients(ctx context.Context) {
	serves := func(r cluster.Report) bool { return r.Etcd.Healthy && !r.Etcd.Learner && r.Stall == "" && !r.IsSlow() }
	for said := false; ctx.Err() == nil; clock.Pause(ctx, stallCheck) {
		writing := a.care.Writing()
		if writing < hungAfter || writing < hungAloneAfter && !slices.ContainsFunc(a.gossip.Reports(), serves) {
			said = false
			continue
		}
		err := a.handover.Disconnect(ctx)
		switch {
		case said:
		case err != nil:
			go a.node.Log.Warn("the disk hangs, and etcd's client connections cannot be closed; clients wait until they time out", "error", err)
		default:
			go a.node.Log.Warn("the disk hangs; closing etcd's client connections so that clients use another member")
		}
		said = true
	}
}
