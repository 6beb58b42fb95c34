// Package tune sets gRPC and Go's runtime up to use less CPU time.
package tune

import "google.golang.org/grpc"

const (
	// streamWorkers is how many goroutines a gRPC server keeps for requests. A new goroutine must grow
	// its stack for each request, which costs a twentieth of etcd's CPU time. Further requests get new ones.
	streamWorkers = 64
	// By default gRPC sizes its receive windows, up to 16 MiB, with a ping after nearly every small
	// message. Fixed windows need no pings. A stream's window holds etcd's largest default request.
	streamWindow = 2 << 20
	connWindow   = 16 << 20
)

// Server returns the options that make a gRPC server cheaper for small requests.
func Server() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.NumStreamWorkers(streamWorkers), grpc.StaticStreamWindowSize(streamWindow), grpc.StaticConnWindowSize(connWindow)}
}

// Client returns the options that make a gRPC client cheaper for small responses. A large response
// may use the connection's whole window, so that a distant member sends it as fast as by default.
func Client() []grpc.DialOption {
	return []grpc.DialOption{grpc.WithStaticStreamWindowSize(connWindow), grpc.WithStaticConnWindowSize(connWindow)}
}
