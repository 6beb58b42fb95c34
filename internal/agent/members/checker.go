package members

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

const checkEvery = time.Second

// Checker asks the other members' etcds for status, with --backup-only. They may have no agent, so unlike
// the leader's probes it also works while the local etcd is down. It is safe for concurrent use.
type Checker struct {
	*node.Node
	ping func(ctx context.Context, peerURL string) error

	results sync.Map // cluster.MemberCheck by member ID, for each member that is being watched
}

// otherMembers takes them from the store if the local etcd has not listed them.
func otherMembers(o plan.Observation) []cluster.Member {
	listed := plan.KnownMembers(o)
	if len(listed) == 0 {
		listed = o.Ledger.Checkpoint.Value().Members
	}
	own := cmp.Or(o.Etcd.Value().MemberID, o.Disk.MemberID)
	return slices.DeleteFunc(slices.Clone(listed), func(m cluster.Member) bool { return m.ID == own || m.Listens(o.Self.PeerURL) })
}

// isReported is true if the member's own agent says that it serves under the same leader as the local
// etcd. A check would add nothing to that.
func isReported(o plan.Observation, id cluster.MemberID) bool {
	own := o.Etcd.Value()
	return own.Healthy && slices.ContainsFunc(o.Reports, func(r cluster.Report) bool {
		sameLeader := r.Etcd.ClusterID == own.ClusterID && r.Etcd.Leader == own.Leader
		return r.Etcd.MemberID == id && r.Etcd.Healthy && r.Stall == "" && sameLeader
	})
}

// Results returns the newest check of each other member that its own agent does not report on.
func (ch *Checker) Results(o plan.Observation) (all []cluster.MemberCheck) {
	for _, m := range otherMembers(o) {
		if c, watched := ch.results.Load(m.ID); watched && !isReported(o, m.ID) {
			all = append(all, c.(cluster.MemberCheck))
		}
	}
	return all
}

// Run watches each other member until ctx ends. ping makes one round trip to a peer port.
func (ch *Checker) Run(ctx context.Context, ping func(ctx context.Context, peerURL string) error) {
	ch.ping = ping
	for ; ctx.Err() == nil; clock.Pause(ctx, checkEvery) {
		for _, m := range otherMembers(ch.Latest().Observation) {
			if _, watched := ch.results.LoadOrStore(m.ID, cluster.MemberCheck{Member: m.ID}); !watched {
				ch.Work.Go(func() { ch.watch(ctx, m.ID, m.Endpoint(ch.PeerURL())) })
			}
		}
	}
}

// watch checks a member while it has that endpoint.
func (ch *Checker) watch(ctx context.Context, id cluster.MemberID, endpoint string) {
	defer ch.results.Delete(id)
	var client *etcd.Client
	if endpoint != "" {
		client = ch.Dial(endpoint)
		defer client.Close()
	}
	for c, isLate := (cluster.MemberCheck{Member: id}), false; ctx.Err() == nil; clock.Pause(ctx, checkEvery) {
		m, listed := cluster.ByID(otherMembers(ch.Latest().Observation), id)
		if !listed || m.Endpoint(ch.PeerURL()) != endpoint {
			return
		}
		if c.Result != "" && isReported(ch.Latest().Observation, id) {
			ch.results.Store(id, cluster.MemberCheck{Member: id})
			continue
		}
		limit, was := node.ReportFresh, c.Result
		if isLate { // its peer port answers, so it may only be slow
			limit = node.EtcdPatience
		}
		if c = ch.ask(ctx, client, c, limit); c.Result == cluster.CheckServes || c.Result == cluster.CheckLeaderless {
			isLate = false
		} else if port := ch.tryPeerPort(ctx, m); port != cluster.CheckHidden {
			c.Result, isLate = port, false
		} else {
			isLate = true
		}
		if ch.results.Store(id, c); c.Result != was {
			ch.Wake()
		}
	}
}

// ask updates c from the member's client port. CheckHidden holds only if the peer port shows that the member runs.
func (ch *Checker) ask(ctx context.Context, client *etcd.Client, c cluster.MemberCheck, limit time.Duration) cluster.MemberCheck {
	if c.Result = cluster.CheckHidden; client == nil {
		return c
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	s, err := client.Status(ctx)
	o := ch.Latest().Observation
	switch own := o.Etcd.Value(); {
	case errors.Is(err, etcd.ErrDenied), err != nil && c.Etcd.MemberID == 0: // or it has never answered, as behind a firewall
	case err != nil, s.ClusterID != cmp.Or(plan.EtcdID(o), s.ClusterID):
		c.Result = cluster.CheckSilent
	case s.MemberID != c.Member: // as behind a load balancer
	case s.Leader == 0:
		c.Etcd, c.Result = s, cluster.CheckLeaderless
	case s.Learner, own.Healthy && own.Leader == s.Leader, client.Healthy(ctx) == nil:
		c.Etcd, c.Result = s, cluster.CheckServes
	default:
		c.Etcd, c.Result = s, cluster.CheckSilent
	}
	return c
}

// tryPeerPort returns CheckHidden if the member runs. A failed TLS handshake shows that too.
func (ch *Checker) tryPeerPort(ctx context.Context, m cluster.Member) cluster.CheckResult {
	if len(m.PeerURLs) == 0 {
		return cluster.CheckSilent
	}
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	switch err := ch.ping(ctx, m.PeerURLs[0]); {
	case errors.Is(err, syscall.ECONNREFUSED):
		return cluster.CheckRefused
	case err == nil, tlsfiles.Failure(err) != "":
		return cluster.CheckHidden
	}
	return cluster.CheckSilent
}
