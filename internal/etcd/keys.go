package etcd

import (
	"context"
	"fmt"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// anySize leaves the limit on a request's size to the server.
var anySize = []grpc.CallOption{grpc.WaitForReady(true), grpc.MaxCallSendMsgSize(math.MaxInt32), grpc.MaxCallRecvMsgSize(math.MaxInt32)}

// Range reads keys.
func (c *Client) Range(ctx context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	etcd, err := c.open(ctx)
	var r *pb.RangeResponse
	if err == nil {
		r, err = clientv3.RetryKVClient(etcd).Range(ctx, q, anySize...)
	}
	if err != nil {
		return nil, fmt.Errorf("reading keys: %w", refine(err))
	}
	return r, nil
}

// Txn runs a transaction. After an error, it may have been applied.
func (c *Client) Txn(ctx context.Context, q *pb.TxnRequest) (*pb.TxnResponse, error) {
	etcd, err := c.open(ctx)
	var r *pb.TxnResponse
	if err == nil {
		r, err = clientv3.RetryKVClient(etcd).Txn(ctx, q, anySize...)
	}
	if err != nil {
		return nil, fmt.Errorf("writing keys: %w", refine(err))
	}
	return r, nil
}

// LeaseExists reports whether a lease has neither expired nor been revoked.
func (c *Client) LeaseExists(ctx context.Context, id int64) (bool, error) {
	etcd, err := c.open(ctx)
	var r *clientv3.LeaseTimeToLiveResponse
	if err == nil {
		r, err = etcd.TimeToLive(ctx, clientv3.LeaseID(id))
	}
	if err != nil {
		return false, fmt.Errorf("reading lease %x: %w", id, refine(err))
	}
	return r.TTL >= 0, nil
}
