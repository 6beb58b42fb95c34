package meter

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/quorate/quorate/internal/top"
)

// rig is a Meter with a clock that only requests and tests move, and an etcd whose tokens are "USER.secret".
type rig struct {
	*Meter
	clock   time.Duration
	auth    bool
	lookups int
	ended   func(id int64) bool
}

func newRig() *rig {
	r := &rig{Meter: New(), ended: func(int64) bool { return false }}
	r.now = func() time.Duration { return r.clock }
	r.Attach(r)
	return r
}

func (r *rig) AuthEnabled() bool      { return r.auth }
func (r *rig) HasLease(id int64) bool { return !r.ended(id) }

func (r *rig) UserOf(ctx context.Context) string {
	r.lookups++
	name, _, _ := strings.Cut(last(ctx, "token"), ".")
	return name
}

// from is the context of a request from an address, with a certificate unless its name is "".
func from(address, cert string, headers ...string) context.Context {
	p := &peer.Peer{Addr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(address), 40000)), LocalAddr: &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 2379}}
	if cert != "" {
		p.AuthInfo = credentials.TLSInfo{State: tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: cert}}}}}}
	}
	return metadata.NewIncomingContext(peer.NewContext(context.Background(), p), metadata.Pairs(headers...))
}

func (r *rig) call(ctx context.Context, method string, req, answer any, took time.Duration, err error) {
	_, _ = r.unary(ctx, req, &grpc.UnaryServerInfo{FullMethod: method}, func(context.Context, any) (any, error) {
		r.clock += took
		return answer, err
	})
}

var filler = make([]byte, 1<<20)

func (r *rig) put(ctx context.Context, key string, size int, took time.Duration) {
	r.call(ctx, pb.KV_Put_FullMethodName, &pb.PutRequest{Key: []byte(key), Value: filler[:size]}, &pb.PutResponse{}, took, nil)
}

func (r *rig) get(ctx context.Context, key string, size int, took time.Duration) {
	r.call(ctx, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte(key)}, &pb.RangeResponse{Kvs: []*mvccpb.KeyValue{{Value: filler[:size]}}}, took, nil)
}

func (r *rig) grant(ctx context.Context, id int64) {
	r.call(ctx, pb.Lease_LeaseGrant_FullMethodName, &pb.LeaseGrantRequest{TTL: 60}, &pb.LeaseGrantResponse{ID: id}, 0, nil)
}

// serve runs a stream's handler.
func (r *rig) serve(ctx context.Context, method string, handle func(grpc.ServerStream)) {
	_ = r.stream(nil, wire{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: method}, func(_ any, ss grpc.ServerStream) error {
		handle(ss)
		return io.EOF
	})
}

// wire receives whatever the handler has put into the message.
type wire struct {
	grpc.ServerStream
	ctx context.Context
}

func (w wire) Context() context.Context { return w.ctx }
func (wire) SendMsg(any) error          { return nil }
func (wire) RecvMsg(any) error          { return nil }

func (r *rig) view() top.View { return top.Merge("c", time.Now(), []top.Local{r.Load()}) }

func want[T comparable](t *testing.T, what string, got, wanted T) {
	t.Helper()
	if got != wanted {
		t.Errorf("%s: got %+v, want %+v", what, got, wanted)
	}
}
