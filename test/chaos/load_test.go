//go:build integration

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"

	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	registers      = 3
	writePrefix    = "w/"
	requestTimeout = time.Second
	requestPause   = 80 * time.Millisecond
)

// load is one client for each machine. Each sends a request at a time, and watches all writes.
type load struct {
	history     *history
	credentials credentials.TransportCredentials
	writes      atomic.Int64 // numbers them
	paused      atomic.Bool
	busy        sync.RWMutex // read-locked during each request of the load
}

// pause returns when no request is in flight. Pauses nest. Watches continue.
func (l *load) pause() (resume func()) {
	was := l.paused.Swap(true)
	l.busy.Lock()
	defer l.busy.Unlock()
	return func() { l.paused.Store(was) }
}

// client talks to one etcd. It uses plain gRPC, because etcd's client retries requests
// and resumes watches without saying which cluster answered.
type client struct {
	load  *load
	node  string
	conn  *grpc.ClientConn
	close func()
}

func (l *load) connect(node, address string) (*client, error) {
	retry := backoff.Config{BaseDelay: 200 * time.Millisecond, Multiplier: 1, MaxDelay: 200 * time.Millisecond}
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(l.credentials), grpc.WithNoProxy(),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: retry, MinConnectTimeout: requestTimeout}))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	c := &client{load: l, node: node, conn: conn, close: func() { cancel(); conn.Close(); running.Wait() }}
	running.Go(func() { c.work(ctx) })
	running.Go(func() { c.watch(ctx) })
	return c, nil
}

func (c *client) work(ctx context.Context) {
	for clock.Sleep(ctx, requestPause/2+rand.N(requestPause)) == nil {
		c.load.busy.RLock()
		switch { // errors are in the history
		case c.load.paused.Load() || c.conn.GetState() != connectivity.Ready: // the watch reconnects
		case rand.N(3) == 0:
			_ = c.read()
		default:
			_, _ = c.write()
		}
		c.load.busy.RUnlock()
	}
}

func registerKey(n int) []byte { return fmt.Append(nil, "r/", n) }

func (c *client) write() (op, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	o := op{node: c.node, write: true, register: rand.N(registers), value: fmt.Sprint(writePrefix, c.load.writes.Add(1)), call: c.load.history.now()}
	put := func(key []byte) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: []byte(o.value)}}}
	}
	resp, err := pb.NewKVClient(c.conn).Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{put([]byte(o.value)), put(registerKey(o.register))}})
	if err == nil {
		o.cluster, o.revision, o.header = resp.Header.ClusterId, resp.Header.Revision, resp.Header.Revision
	}
	return c.load.history.addOp(o), err
}

func (c *client) read() error {
	o := op{node: c.node, register: rand.N(registers), call: c.load.history.now()}
	resp, err := c.get(&pb.RangeRequest{Key: registerKey(o.register)})
	if err != nil {
		return err
	}
	o.cluster, o.header = resp.Header.ClusterId, resp.Header.Revision
	for _, kv := range resp.Kvs {
		o.value, o.revision = string(kv.Value), kv.ModRevision
	}
	c.load.history.addOp(o)
	return nil
}

// contents returns the revision of every write that the cluster holds, by its key.
func (c *client) contents() (map[string]int64, error) {
	resp, err := c.get(&pb.RangeRequest{Key: []byte(writePrefix), RangeEnd: writesEnd, KeysOnly: true})
	held := map[string]int64{}
	for _, kv := range resp.GetKvs() {
		held[string(kv.Key)] = kv.ModRevision
	}
	return held, err
}

// writesEnd is the first key after writePrefix.
var writesEnd = []byte("w0")

func (c *client) get(request *pb.RangeRequest) (*pb.RangeResponse, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	resp, err := pb.NewKVClient(c.conn).Range(ctx, request)
	if err != nil {
		return nil, fmt.Errorf("reading from %s: %w", c.node, err)
	}
	return resp, nil
}

func (c *client) leads() bool {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	s, err := pb.NewMaintenanceClient(c.conn).Status(ctx, &pb.StatusRequest{})
	return err == nil && s.Leader == s.Header.MemberId
}
