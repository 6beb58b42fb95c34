//go:build integration

package chaos

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/internal/sys/clock"
)

// watch follows all writes from the first revision, and resumes after the last event that
// it got, as a real client does. It never requests progress.
func (c *client) watch(ctx context.Context) {
	for next := int64(2); clock.Sleep(ctx, requestPause) == nil; {
		next = c.watchFrom(ctx, next)
	}
}

// watchFrom records events until the stream ends, and returns the revision to resume at.
func (c *client) watchFrom(ctx context.Context, next int64) int64 {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(c.conn).Watch(ctx)
	if err != nil {
		return next
	}
	create := &pb.WatchCreateRequest{Key: []byte(writePrefix), RangeEnd: writesEnd, StartRevision: next}
	if stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}) != nil {
		return next
	}
	for {
		resp, err := stream.Recv()
		switch {
		case err != nil:
			return next
		case resp.CompactRevision != 0:
			c.load.history.addEvent(event{node: c.node, cluster: resp.Header.ClusterId, revision: resp.CompactRevision, compacted: true})
			return resp.CompactRevision + 1
		case resp.Canceled:
			return next
		}
		for _, e := range resp.Events {
			c.load.history.addEvent(event{node: c.node, cluster: resp.Header.ClusterId, revision: e.Kv.ModRevision, key: string(e.Kv.Key)})
			next = e.Kv.ModRevision + 1
		}
	}
}
