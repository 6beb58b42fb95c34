package gate

import (
	"context"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	// lostAfter is how long a write may still take once this member has caught up with a new leader.
	// It covers a write that the old leader has forwarded to the new one.
	lostAfter = 250 * time.Millisecond
	// catchUpLimit bounds the wait for that. etcd's own request timeout is shorter by default.
	catchUpLimit = time.Minute
)

// Follower is a member that can catch up with its leader. Safe for concurrent use.
type Follower interface {
	Raft
	// LinearizableReadNotify returns nil once the member has applied all that its leader has committed.
	LinearizableReadNotify(context.Context) error
	StopNotify() <-chan struct{}
}

// leaders tracks which leader each write in flight was sent to.
type leaders struct {
	Follower
	current atomic.Pointer[tenure]
}

// tenure is the time from one leader change to the next.
type tenure struct {
	changed <-chan struct{} // closed at the next leader change
	lost    context.Context // ends when the writes of this tenure are given up
}

// FailLostWrites makes a write fail soon after an election if it went to the previous leader and
// has not been committed. etcd would leave its client waiting for the request timeout.
func (g *Gate) FailLostWrites(f Follower) { g.leaders.Store(&leaders{Follower: f}) }

// unlessLost runs a write, and ends it if its leader is replaced. It never sends it again: the
// write may still commit.
func (g *Gate) unlessLost(ctx context.Context, req any, handle grpc.UnaryHandler) (any, error) {
	l := g.leaders.Load()
	if l == nil || l.Lead() == 0 { // without a leader, Raft keeps the write for the next one
		return handle(ctx, req)
	}
	lost := l.tenure().lost
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(lost, cancel)
	answer, err := handle(ctx, req)
	if cancelled := !stop(); cancelled && err != nil {
		return nil, errLost
	}
	return answer, err
}

// tenure returns the current one. The first write after a leader change begins it, so that a write
// which the change has released from a hold never counts for the old leader.
func (l *leaders) tenure() *tenure {
	for {
		last := l.current.Load()
		changed := l.LeaderChangedNotify()
		if last != nil && last.changed == changed {
			return last
		}
		lost, giveUp := context.WithCancel(context.Background())
		if next := (&tenure{changed, lost}); l.current.CompareAndSwap(last, next) {
			go l.outlast(changed, giveUp)
			return next
		}
		giveUp()
	}
}

// outlast calls giveUp after the next leader change. It first catches up with the new leader, which
// answers every write that survived the change, however slow the disks are.
func (l *leaders) outlast(changed <-chan struct{}, giveUp func()) {
	select {
	case <-l.StopNotify(): // etcd ends the requests
		return
	case <-changed:
	}
	ctx, cancel := context.WithTimeout(context.Background(), catchUpLimit)
	defer cancel()
	for l.LinearizableReadNotify(ctx) != nil && clock.Sleep(ctx, 10*dropPause) == nil {
	}
	time.AfterFunc(lostAfter, giveUp)
}

// errLost is etcd's own error for a write that times out after a leader failure, with etcd's code.
// A client therefore repeats exactly the requests that it repeats with plain etcd. The code must never
// be Canceled or DeadlineExceeded, on which the official client repeats every write.
var errLost = rpctypes.ErrGRPCTimeoutDueToLeaderFail

// isWrite reports that a request of this kind waits for one proposal, and for nothing else.
func isWrite(k kind, fullMethod string, req any) bool {
	if r, ok := req.(*pb.TxnRequest); ok {
		return !txn.IsTxnReadonly(r)
	}
	switch fullMethod {
	case "/v3lockpb.Lock/Unlock", "/v3electionpb.Election/Proclaim", "/v3electionpb.Election/Resign":
		return true
	case "/etcdserverpb.Cluster/MemberPromote": // etcd itself sends it to each new leader
		return false
	}
	return k == proposal
}
