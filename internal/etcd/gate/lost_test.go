package gate

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/pkg/v3/notify"
	"google.golang.org/grpc"
)

// follower takes catchUp to catch up with each new leader.
type follower struct {
	lead    atomic.Uint64
	changed *notify.Notifier
	catchUp time.Duration
	stopped <-chan struct{}
}

func newFollower(t testing.TB, lead uint64, catchUp time.Duration) *follower {
	f := &follower{changed: notify.NewNotifier(), catchUp: catchUp, stopped: t.Context().Done()}
	f.lead.Store(lead)
	return f
}

func (f *follower) Lead() uint64                         { return f.lead.Load() }
func (f *follower) LeaderChangedNotify() <-chan struct{} { return f.changed.Receive() }
func (f *follower) StopNotify() <-chan struct{}          { return f.stopped }

func (f *follower) LinearizableReadNotify(ctx context.Context) error { return pause(ctx, f.catchUp) }

func (f *follower) elect() {
	f.lead.Add(1)
	f.changed.Notify()
}

// TestLostWrites: a request starts, and a new leader is elected one second later.
func TestLostWrites(t *testing.T) {
	const put, transaction, long = "/etcdserverpb.KV/Put", "/etcdserverpb.KV/Txn", 7 * time.Second
	writes := &pb.TxnRequest{Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{}}}}}
	reads := &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{}}}}}
	for name, row := range map[string]struct {
		method         string
		req            any
		lead           uint64
		held           bool
		catchUp, takes time.Duration
		fails          bool
	}{
		"a lost put":                        {method: put, lead: 1, takes: long, fails: true},
		"a lost transaction":                {method: transaction, req: writes, lead: 1, takes: long, fails: true},
		"a lost unlock":                     {method: "/v3lockpb.Lock/Unlock", lead: 1, takes: long, fails: true},
		"a put that the new leader commits": {method: put, lead: 1, takes: time.Second + lostAfter/2},
		"the same on slow disks":            {method: put, lead: 1, catchUp: 3 * time.Second, takes: 4 * time.Second},
		"a put that waits for a leader":     {method: put, takes: long},
		"a put that a transfer has held":    {method: put, lead: 1, held: true, takes: long},
		"a transaction that only reads":     {method: transaction, req: reads, lead: 1, takes: long},
		"a promotion that etcd forwards":    {method: "/etcdserverpb.Cluster/MemberPromote", lead: 1, takes: long},
		"a client that waits for a lock":    {method: "/v3lockpb.Lock/Lock", lead: 1, takes: long},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var g Gate
				f, began, calls := newFollower(t, row.lead, row.catchUp), time.Now(), 0
				g.FailLostWrites(f)
				if row.held {
					g.shut()
					time.AfterFunc(time.Second, func() { f.elect(); g.open() })
				} else {
					time.AfterFunc(time.Second, f.elect)
				}
				_, err := g.unary(t.Context(), row.req, &grpc.UnaryServerInfo{FullMethod: row.method}, func(ctx context.Context, _ any) (any, error) {
					calls++
					return nil, pause(ctx, row.takes)
				})
				if took := time.Since(began); row.fails && (err != rpctypes.ErrGRPCTimeoutDueToLeaderFail || took != time.Second+lostAfter) || !row.fails && err != nil || calls != 1 {
					t.Errorf("%d calls ended after %s with %v", calls, took, err)
				}
			})
		})
	}
}

// TestLostRequestsAreRetriedAsWithEtcd: the official client repeats a request that went to a lost leader
// exactly if it does so on plain etcd's timeout. It sends every other write once.
func TestLostRequestsAreRetriedAsWithEtcd(t *testing.T) {
	f := newFollower(t, 1, 0)
	var calls atomic.Int32
	var plain atomic.Bool
	g, _, _, c := member(t, grpc.ChainUnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		switch {
		case calls.Add(1) > 1:
			return handle(ctx, req)
		case plain.Load():
			return nil, rpctypes.ErrGRPCTimeoutDueToLeaderFail
		}
		f.elect()
		return nil, pause(ctx, time.Minute)
	}))
	g.FailLostWrites(f)
	ctx, errOf := t.Context(), func(_ any, err error) error { return err }
	revoke := func() error {
		calls.Store(1) // this grant is not lost
		l, err := c.Grant(ctx, 60)
		if calls.Store(0); err != nil {
			return err
		}
		return errOf(c.Revoke(ctx, l.ID))
	}
	for name, row := range map[string]struct {
		retried bool
		send    func() error
	}{
		"put":           {false, func() error { return errOf(c.Put(ctx, "k", "v")) }},
		"delete":        {false, func() error { return errOf(c.Delete(ctx, "k")) }},
		"transaction":   {false, func() error { return errOf(c.Txn(ctx).Then(clientv3.OpPut("k", "v")).Commit()) }},
		"role add":      {false, func() error { return errOf(c.RoleAdd(ctx, "r")) }},
		"member remove": {false, func() error { return errOf(c.MemberRemove(ctx, 1)) }},
		"lease grant":   {true, func() error { return errOf(c.Grant(ctx, 60)) }},
		"lease revoke":  {true, revoke},
		"user list":     {true, func() error { return errOf(c.UserList(ctx)) }},
		"alarm list":    {true, func() error { return errOf(c.AlarmList(ctx)) }},
		"alarm disarm": {true, func() error {
			return errOf(c.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: 1, Alarm: pb.AlarmType_NOSPACE}))
		}},
	} {
		for _, asPlain := range []bool{true, false} {
			plain.Store(asPlain)
			calls.Store(0)
			err := row.send()
			if sent := calls.Load(); row.retried && (err != nil || sent != 2) || !row.retried && (!errors.Is(err, rpctypes.ErrTimeoutDueToLeaderFail) || sent != 1) {
				t.Errorf("%s (as plain etcd: %t): sent %d times: %v", name, asPlain, sent, err)
			}
		}
	}
}

// BenchmarkWrite measures what the gate adds to a put.
func BenchmarkWrite(b *testing.B) {
	var g Gate
	g.FailLostWrites(newFollower(b, 1, 0))
	info, req := &grpc.UnaryServerInfo{FullMethod: "/etcdserverpb.KV/Put"}, &pb.PutRequest{}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := g.unary(b.Context(), req, info, func(context.Context, any) (any, error) { return nil, nil }); err != nil {
			b.Fatal(err)
		}
	}
}
