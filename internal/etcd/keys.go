package etcd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/cluster"
)

// ErrOtherCluster says that another cluster now answers at an endpoint, as after a recovery or a rewind.
var ErrOtherCluster = errors.New("a new epoch has begun")

// Keys reads and writes the keys of one etcd cluster, and never those of its successor. The
// cluster ID changes only with a restart, so Keys checks it on each connection before it uses it.
// It is for one goroutine.
type Keys struct {
	dial    func() *Client
	cluster cluster.ClusterID
	client  *Client // nil: not connected
}

// KeysOf returns the keys of the cluster with that ID. dial makes a client that has not been used.
func KeysOf(id cluster.ClusterID, dial func() *Client) *Keys { return &Keys{dial: dial, cluster: id} }

// Close ends the connection. The next request makes a new one.
func (k *Keys) Close() {
	if k.client != nil {
		k.client.Close()
		k.client = nil
	}
}

// dialOnce fails all attempts to connect after the first successful one.
func dialOnce() grpc.DialOption {
	var connected atomic.Bool
	return grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		if connected.Load() {
			return nil, errors.New("the connection to etcd has ended")
		}
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		connected.Store(err == nil)
		return conn, err
	})
}

func (k *Keys) open(ctx context.Context) (*clientv3.Client, error) {
	if k.client == nil {
		k.client = k.dial()
		k.client.options = append(k.client.options, dialOnce())
		state, err := k.client.Status(ctx)
		if err != nil {
			return nil, err
		}
		if state.ClusterID != k.cluster {
			return nil, ErrOtherCluster
		}
	}
	return k.client.open(ctx)
}

// request runs do, and drops the connection after an error.
func request[A any](ctx context.Context, k *Keys, doing string, do func(*clientv3.Client) (A, error)) (answer A, err error) {
	etcd, err := k.open(ctx)
	if err == nil {
		answer, err = do(etcd)
	}
	if err != nil {
		k.Close()
		return answer, fmt.Errorf("%s: %w", doing, refine(err))
	}
	return answer, nil
}

// direct leaves the limit on a request's size to the server, and fails at once without a connection.
var direct = []grpc.CallOption{grpc.WaitForReady(false), grpc.MaxCallSendMsgSize(math.MaxInt32), grpc.MaxCallRecvMsgSize(math.MaxInt32)}

// Range reads keys.
func (k *Keys) Range(ctx context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	return request(ctx, k, "reading keys", func(etcd *clientv3.Client) (*pb.RangeResponse, error) {
		return clientv3.RetryKVClient(etcd).Range(ctx, q, direct...)
	})
}

// Txn runs a transaction. After an error, it may have been applied.
func (k *Keys) Txn(ctx context.Context, q *pb.TxnRequest) (*pb.TxnResponse, error) {
	return request(ctx, k, "writing keys", func(etcd *clientv3.Client) (*pb.TxnResponse, error) {
		return clientv3.RetryKVClient(etcd).Txn(ctx, q, direct...)
	})
}

// LeaseExists reports whether a lease has neither expired nor been revoked.
func (k *Keys) LeaseExists(ctx context.Context, id int64) (bool, error) {
	return request(ctx, k, fmt.Sprintf("reading lease %x", id), func(etcd *clientv3.Client) (bool, error) {
		lease, err := clientv3.RetryLeaseClient(etcd).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id}, direct...)
		return lease.GetTTL() >= 0, err
	})
}
