package builtin

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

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
		paceGC(ctx, liveHeap, debug.SetGCPercent)
	}
}

// leastHeap is how large the heap may grow before a collection, however little is live. By Go's default it
// only doubles, so a small, busy etcd collects several times a second.
const leastHeap = 64 << 20

// gcPercent is the GOGC for a live heap of this size.
func gcPercent(live uint64) int {
	return int(min(max(100*leastHeap/max(live, 1), 200), 500)) - 100
}

// paceGC calls set after each collection that changes gcPercent, until ctx ends. A timer would be too
// late for a heap that grows quickly.
func paceGC(ctx context.Context, live func() uint64, set func(percent int) int) {
	var after func(last int)
	after = func(last int) {
		if ctx.Err() != nil {
			return
		}
		percent := gcPercent(live()) / 10 * 10 // each change stops the world
		if percent != last {
			set(percent)
		}
		runtime.AddCleanup(new(*byte), after, percent)
	}
	after(100)
}

// liveHeap returns the bytes that the last collection has marked.
func liveHeap() uint64 {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	return live[0].Value.Uint64()
}
