package gate

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd/progress"
)

// progressLimit is how long a stopping member waits for a stream's watches to catch up.
const progressLimit = 2 * time.Second

// watching is a watch stream whose watches get their progress before it ends.
type watching struct {
	grpc.ServerStream
	watches *progress.Stream
}

// followWatches wraps a watch stream. end sends the progress and then calls cancel.
func followWatches(ss grpc.ServerStream, cancel context.CancelFunc) (_ grpc.ServerStream, end func()) {
	w := watching{ss, progress.Follow(ss.Context(), func(r *pb.WatchRequest) error { return ss.RecvMsg(r) })}
	return w, func() {
		w.watches.Finish(progressLimit)
		cancel()
	}
}

// RecvMsg gives a copy: etcd's handler changes its request.
func (w watching) RecvMsg(m any) error {
	r, err := w.watches.Next()
	if err == nil {
		proto.Merge(m.(proto.Message), r)
	}
	return err
}

// SendMsg hides the responses to requests that the client did not make.
func (w watching) SendMsg(m any) error {
	return w.watches.Send(m.(*pb.WatchResponse), func(r *pb.WatchResponse) error { return w.ServerStream.SendMsg(r) })
}
