package supervisor

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
)

// A round waits for a call to the local etcd for up to node.EtcdLook. The functions
// here end a call that can no longer succeed. It fails as it would have at its time limit.

// untilExit returns a context that ends when exited is closed. gRPC would keep dialling.
func untilExit(ctx context.Context, exited <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-exited:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// leaderCheck is how often etcd is asked for its leader while a linearizable read is pending.
const leaderCheck = 150 * time.Millisecond

// whileLed returns a context that ends when etcd has had no leader in two checks in a row, so that
// a quick election ends nothing. etcd would keep a linearizable read pending.
func whileLed(ctx context.Context, status func(context.Context) (cluster.EtcdState, error)) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for leaderless := 0; leaderless < 2; {
			if clock.Sleep(ctx, leaderCheck) != nil {
				return
			}
			if s, err := status(ctx); err == nil && s.Leader == 0 {
				leaderless++
			} else {
				leaderless = 0
			}
		}
	}()
	return ctx, cancel
}
