package gate

import (
	"context"
	"errors"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd/progress"
)

// streams are the long-lived calls that nobody but the client ends.
type streams struct {
	once sync.Once
	life context.Context // ends with EndStreams
	end  context.CancelFunc
}

// ready prepares the zero value at its first use.
func (s *streams) ready() *streams {
	s.once.Do(func() { s.life, s.end = context.WithCancel(context.Background()) })
	return s
}

// endless are the streams that would hold up a stop until its time limit. The
// client opens each anew elsewhere, a watch from the revision after the last
// that it has seen. A snapshot is not among them: it ends.
var endless = map[string]bool{
	"/etcdserverpb.Watch/Watch":          true,
	"/etcdserverpb.Lease/LeaseKeepAlive": true,
	"/v3electionpb.Election/Observe":     true,
}

// EndStreams ends all watches and keep-alives, and refuses new ones: this member
// stops. Clients take it for what they get from any etcd that stops. A watch
// first gets its progress, so that it does not resume at a compacted revision.
func (g *Gate) EndStreams() { g.streams.ready().end() }

func (g *Gate) stream(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	switch {
	case info.FullMethod == rangeStream:
		return g.read(srv, ss, handle)
	case !endless[info.FullMethod]:
		return handle(srv, ss)
	}
	ctx, cancel := context.WithCancel(ss.Context())
	defer cancel()
	// One that asks for a leader would be refused, for good, while there is none.
	if _, err := g.pass(ctx, false); err != nil {
		return err
	}
	var stream grpc.ServerStream = endable{ss, ctx}
	end := cancel
	if info.FullMethod == progress.Method {
		stream, end = followWatches(stream, cancel)
	}
	life := g.streams.ready().life
	if life.Err() != nil {
		return rpctypes.ErrGRPCStopped
	}
	defer context.AfterFunc(life, end)()
	err := handle(srv, stream)
	if err != nil && life.Err() != nil && ss.Context().Err() == nil {
		return rpctypes.ErrGRPCStopped // and not "canceled", which a client takes for its own doing
	}
	return err
}

// endable is a stream that ends when we say so.
type endable struct {
	grpc.ServerStream
	ctx context.Context
}

// Context is the stream's, until EndStreams.
func (e endable) Context() context.Context { return e.ctx }

// rangeStream is a read, since etcd 3.7.
const rangeStream = "/etcdserverpb.KV/RangeStream"

// read is for a streamed read what both the gate and the client are for others: it
// waits, and is tried again if the leader has changed before it was answered. The
// official client sends no stream again but a snapshot's.
func (g *Gate) read(srv any, ss grpc.ServerStream, handle grpc.StreamHandler) error {
	asked := &pb.RangeRequest{}
	if err := ss.RecvMsg(asked); err != nil {
		return err
	}
	for until := time.Now().Add(HoldLimit); ; {
		if !asked.Serializable {
			if _, err := g.pass(ss.Context(), false); err != nil {
				return err
			}
		}
		try := &reading{ServerStream: ss, asked: asked}
		err := handle(srv, try)
		if try.answered || !errors.Is(err, rpctypes.ErrGRPCLeaderChanged) || time.Now().After(until) {
			return err
		}
	}
}

// reading is one try of a streamed read.
type reading struct {
	grpc.ServerStream
	asked    *pb.RangeRequest
	answered bool
}

// RecvMsg gives a copy: etcd's handler changes its own.
func (r *reading) RecvMsg(m any) error {
	proto.Merge(m.(proto.Message), r.asked)
	return nil
}

// SendMsg notes that there is an answer, or part of it.
func (r *reading) SendMsg(m any) error {
	r.answered = true
	return r.ServerStream.SendMsg(m)
}
