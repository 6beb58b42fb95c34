// Package failover starts an election as soon as the leader's etcd crashes, so that the
// followers do not wait for their election timeout. Only the agent beside that etcd can prove
// the exit, so a machine that goes silent leaves the election to Raft.
package failover

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

const (
	// limit ends an attempt: by default Raft has held its own election by then.
	limit = 2 * time.Second
	// grace is how long the remaining voters may take to answer once a quorum has.
	grace = 25 * time.Millisecond
)

// Nominator sends a nomination to a follower's peer port; see etcd.Nominate.
type Nominator func(ctx context.Context, peerURL string, files etcd.TLSFiles, n etcd.Nomination) error

// Failover watches this node's etcd. Only the loop calls it.
type Failover struct {
	*node.Node
	send  Nominator
	limit time.Duration
	proc  node.Process
	led   *atomic.Pointer[plan.Observation] // the last in which proc was the leader
}

// New returns a Failover that watches no process yet. A nil send is etcd.Nominate.
func New(n *node.Node, send Nominator) *Failover {
	if send == nil {
		send = etcd.Nominate
	}
	return &Failover{Node: n, send: send, limit: limit}
}

// Watch takes a round's observation of proc, which is nil if no etcd runs. Each process gets
// one goroutine, which acts at most once and does not wait for the loop. A read-only node never acts.
func (f *Failover) Watch(ctx context.Context, o plan.Observation, proc node.Process) {
	if proc == nil || f.ReadOnly {
		return
	}
	if proc != f.proc {
		led := new(atomic.Pointer[plan.Observation])
		f.proc, f.led = proc, led
		defer f.Work.Go(func() {
			select {
			case <-ctx.Done():
			case <-proc.Done():
			}
			if o := led.Load(); o != nil && proc.Crashed() {
				f.nominate(ctx, *o)
			}
		})
	}
	if o.IsKeeper() {
		f.led.Store(&o)
	}
}

func (f *Failover) nominate(ctx context.Context, o plan.Observation) {
	ctx, cancel := context.WithTimeout(ctx, f.limit)
	defer cancel()
	began, led := time.Now(), o.Etcd.Value()
	o.Reports = f.askVoters(ctx, o)
	next, found := plan.Successor(o)
	if !found || len(next.PeerURLs) == 0 {
		return
	}
	n := etcd.Nomination{Cluster: led.ClusterID, From: led.MemberID, To: next.ID, Term: led.Term}
	if err := f.send(ctx, next.PeerURLs[0], f.Etcd.Peer, n); err != nil {
		f.Log.Warn("fast failover failed; etcd elects a leader after its election timeout", "error", err)
		return
	}
	f.Log.Info("the leader's etcd exited; asked a follower to start an election", "follower", next.Name, "term", led.Term,
		"took", time.Since(began).Round(100*time.Microsecond))
}

// askVoters fetches the other voters' reports, with the current ends of their logs.
func (f *Failover) askVoters(ctx context.Context, o plan.Observation) []cluster.Report {
	voters, asked := cluster.Voters(o.Members.Value()), 0
	answers := make(chan *cluster.Report, len(o.Reports))
	for _, old := range o.Reports {
		if _, votes := cluster.ByID(voters, old.Disk.MemberID); !votes {
			continue
		}
		asked++
		f.Work.Go(func() {
			if r, err := control.NewClient(old.Agent, f.HTTP).ReportNow(ctx); err == nil {
				answers <- &r
			} else {
				answers <- nil
			}
		})
	}
	o.Reports = nil
	var enough <-chan time.Time
	for range asked {
		select {
		case r := <-answers:
			if r != nil {
				o.Reports = append(o.Reports, *r)
			}
		case <-enough:
			return o.Reports
		}
		if _, found := plan.Successor(o); found && enough == nil {
			enough = time.After(grace)
		}
	}
	return o.Reports
}
