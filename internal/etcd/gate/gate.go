package gate

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/raft/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Gate lets requests through, or holds them back for a moment. The zero Gate is
// open. Safe for concurrent use.
type Gate struct {
	mu       sync.Mutex
	opened   chan struct{} // closed when the gate opens; nil: it is open
	holds    int           // who holds it
	underWay int           // requests that must not meet a hand-over
	idle     chan struct{} // closed when none is under way; nil: nobody waits

	streams streams
	log     atomic.Pointer[Log] // see CheckTokens
	gone    atomic.Pointer[func() bool]
	leaders atomic.Pointer[leaders]     // see FailLostWrites
	answers map[string]func(string) any // see Tell
}

// errGone has the one wording on which etcd's client retries a write, at its next endpoint.
var errGone = status.Error(codes.Unavailable, "there is no connection available")

// TurnAwayWhen has requests refused before they are proposed, once gone reports that the member
// has been removed or has stopped.
func (g *Gate) TurnAwayWhen(gone func() bool) { g.gone.Store(&gone) }

func (g *Gate) unlessGone(handle grpc.UnaryHandler) grpc.UnaryHandler {
	return func(ctx context.Context, req any) (any, error) {
		if gone := g.gone.Load(); gone != nil && (*gone)() {
			return nil, errGone
		}
		return handle(ctx, req)
	}
}

// shut shuts the gate until as many calls of open. The channel that it returns
// is closed once no request is under way that passed before.
func (g *Gate) shut() (idle <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.holds++; g.holds == 1 {
		g.opened = make(chan struct{})
	}
	if g.idle == nil {
		g.idle = make(chan struct{})
		g.settle()
	}
	return g.idle
}

func (g *Gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.holds--; g.holds == 0 {
		close(g.opened)
		g.opened, g.idle = nil, nil
	}
}

// settle tells those who wait that nothing is under way. Under g.mu.
func (g *Gate) settle() {
	if g.idle == nil || g.underWay > 0 {
		return
	}
	if !async.Closed(g.idle) {
		close(g.idle)
	}
}

// pass waits until the gate is open, and counts the request as under way until
// done is called. It does not wait longer than HoldLimit, whoever holds.
func (g *Gate) pass(ctx context.Context, counts bool) (done func(), err error) {
	limit := time.Time{}
	for {
		g.mu.Lock()
		opened := g.opened
		if opened == nil || !limit.IsZero() && time.Now().After(limit) {
			done = g.enter(counts)
			g.mu.Unlock()
			return done, nil
		}
		g.mu.Unlock()
		limit = cmp.Or(limit, time.Now().Add(HoldLimit))
		select {
		case <-opened:
		case <-time.After(time.Until(limit) + time.Millisecond):
		case <-ctx.Done():
			return nil, status.FromContextError(ctx.Err()).Err()
		}
	}
}

// enter is under g.mu.
func (g *Gate) enter(counts bool) (done func()) {
	if !counts {
		return func() {}
	}
	g.underWay++
	return func() {
		g.mu.Lock()
		g.underWay--
		g.settle()
		g.mu.Unlock()
	}
}

// Options make a gRPC server of etcd ask the gate. They stand before etcd's own
// interceptors, which measure and log how long a request takes. Tokens are
// checked after those, which refuse what a learner or a member without a leader cannot serve.
func (g *Gate) Options() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.UnaryInterceptor(g.unary), grpc.StreamInterceptor(g.stream),
		grpc.ChainUnaryInterceptor(g.unaryToken), grpc.ChainStreamInterceptor(g.streamToken)}
}

func (g *Gate) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if crashesEtcd(req) {
		return nil, rpctypes.ErrGRPCDuplicateKey
	}
	kind, handle := kindOf(info.FullMethod, req), g.unlessGone(handle)
	if kind == free {
		return handle(ctx, req)
	}
	afresh, write := again(info.FullMethod, req), isWrite(kind, info.FullMethod, req)
	for until := time.Now().Add(HoldLimit); ; {
		done, err := g.pass(ctx, kind == proposal)
		if err != nil {
			return nil, err
		}
		var answer any
		if write {
			answer, err = g.unlessLost(ctx, req, handle)
		} else {
			answer, err = handle(ctx, req)
		}
		done()
		endures := kind == waiting && info.FullMethod != compact // which is one proposal, and can be made again
		if endures || !wasDropped(err) || time.Now().After(until) {
			return answer, err
		}
		if err := pause(ctx, dropPause); err != nil {
			return nil, err
		}
		req = afresh()
	}
}

const compact = "/etcdserverpb.KV/Compact"

// again gives the request for each further try. etcd's handlers of Auth clear
// the password in theirs once they have hashed or checked it: a second try with
// the same request would set an empty one. The first try gets the original, which
// gRPC's traces may hold on to; nothing but Auth is copied.
func again(fullMethod string, req any) func() any {
	m, ok := req.(proto.Message)
	if !ok || !strings.HasPrefix(fullMethod, "/etcdserverpb.Auth/") {
		return func() any { return req }
	}
	kept := proto.Clone(m)
	return func() any { return proto.Clone(kept) }
}

// dropPause parts a proposal that was dropped from the next try: a hand-over
// that nobody has told us of is over after some milliseconds.
const dropPause = 5 * time.Millisecond

// wasDropped says that this member has refused to propose, because it hands the
// lead over: the request is in nobody's log, and may be proposed again.
func wasDropped(err error) bool {
	s, ok := status.FromError(err)
	return ok && s.Code() == codes.Unknown && s.Message() == raft.ErrProposalDropped.Error()
}

// pause sleeps, and fails with the gRPC status of a context that ends first.
func pause(ctx context.Context, d time.Duration) error {
	if clock.Sleep(ctx, d) != nil {
		return status.FromContextError(ctx.Err()).Err()
	}
	return nil
}
