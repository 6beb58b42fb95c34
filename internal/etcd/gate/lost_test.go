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

// TestLostWritesAreNotRetried: the official client sends each write once, and gets etcd's own error.
func TestLostWritesAreNotRetried(t *testing.T) {
	f := newFollower(t, 1, 0)
	var calls atomic.Int32
	g, _, _, c := member(t, grpc.ChainUnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		if calls.Add(1) == 1 {
			f.elect()
			return nil, pause(ctx, time.Minute)
		}
		return handle(ctx, req)
	}))
	g.FailLostWrites(f)
	ctx, errOf := t.Context(), func(_ any, err error) error { return err }
	for name, write := range map[string]func() error{
		"put":          func() error { return errOf(c.Put(ctx, "k", "v")) },
		"delete":       func() error { return errOf(c.Delete(ctx, "k")) },
		"transaction":  func() error { return errOf(c.Txn(ctx).Then(clientv3.OpPut("k", "v")).Commit()) },
		"lease grant":  func() error { return errOf(c.Grant(ctx, 60)) },
		"lease revoke": func() error { return errOf(c.Revoke(ctx, 1)) },
		"alarm": func() error {
			return errOf(c.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: 1, Alarm: pb.AlarmType_NOSPACE}))
		},
		"role": func() error { return errOf(c.RoleAdd(ctx, "r")) },
	} {
		calls.Store(0)
		if err := write(); !errors.Is(err, rpctypes.ErrTimeoutDueToLeaderFail) || calls.Load() != 1 {
			t.Errorf("%s: sent %d times: %v", name, calls.Load(), err)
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
