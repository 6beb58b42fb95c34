package builtin

import (
	"context"
	"os"
	"runtime"

	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"
)

const (
	// streamWorkers is how many goroutines a gRPC server keeps for requests. A new goroutine must grow
	// its stack for each request, which costs a twentieth of etcd's CPU time. Further requests get new ones.
	streamWorkers = 64
	// By default gRPC sizes its receive windows, up to 16 MiB, with a ping after nearly every small
	// request. Fixed windows need no pings. A stream's window holds etcd's largest default request.
	streamWindow = 2 << 20
	connWindow   = 16 << 20
)

// tunedServer returns the options that make a gRPC server cheaper for small requests.
func tunedServer() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.NumStreamWorkers(streamWorkers), grpc.StaticStreamWindowSize(streamWindow), grpc.StaticConnWindowSize(connWindow)}
}

// tuneRuntime sets the Go runtime up for etcd, except where the operator has.
func tuneRuntime(ctx context.Context, cfg *embed.Config) {
	if !cfg.EnablePprof && cfg.LogLevel != "debug" { // otherwise etcd serves the heap profile
		runtime.MemProfileRate = 0
	}
	if os.Getenv("GOGC") == "" {
		go paceGC(ctx)
	}
}
