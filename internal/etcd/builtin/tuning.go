package builtin

import (
	"context"
	"os"
	"runtime"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/quorate/quorate/internal/sys/tune"
)

// tuneRuntime sets the Go runtime up for etcd, except where the operator has.
func tuneRuntime(ctx context.Context, cfg *embed.Config) {
	if !cfg.EnablePprof && cfg.LogLevel != "debug" { // otherwise etcd serves the heap profile
		runtime.MemProfileRate = 0
	}
	if os.Getenv("GOGC") == "" {
		go tune.GC{Small: 25, Large: 100, Spare: 64 << 20}.Pace(ctx)
	}
}
