package etcd

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Restrict makes a client that has not been used yet send only the requests for which check returns nil.
// method is gRPC's full name, such as /etcdserverpb.KV/Range.
func (c *Client) Restrict(check func(ctx context.Context, method string) error) *Client {
	unary := func(ctx context.Context, method string, q, reply any, conn *grpc.ClientConn, send grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if err := check(ctx, method); err != nil {
			return status.Error(codes.FailedPrecondition, err.Error())
		}
		return send(ctx, method, q, reply, conn, opts...)
	}
	stream := func(ctx context.Context, d *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		if err := check(ctx, method); err != nil {
			return nil, status.Error(codes.FailedPrecondition, err.Error())
		}
		return open(ctx, d, conn, method, opts...)
	}
	c.options = slices.Concat([]grpc.DialOption{grpc.WithChainUnaryInterceptor(unary), grpc.WithChainStreamInterceptor(stream)}, c.options)
	return c
}
