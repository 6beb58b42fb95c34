package supervisor

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
)

func TestUntilExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		exited := make(chan struct{})
		own, cancelOwn := untilExit(t.Context(), exited)
		defer cancelOwn()
		unmanaged, cancel := untilExit(t.Context(), nil)
		defer cancel()
		if synctest.Wait(); own.Err() != nil {
			t.Error("the call has ended while etcd runs")
		}
		close(exited)
		if synctest.Wait(); own.Err() == nil || unmanaged.Err() != nil {
			t.Errorf("after the exit: %v; for an etcd that is not ours: %v", own.Err(), unmanaged.Err())
		}
	})
}

func TestWhileLed(t *testing.T) {
	// One letter for each check, and the last one stays: a Leader, None, or a Failure.
	for name, row := range map[string]struct {
		checks string
		want   time.Duration
	}{
		"a slow read":          {"L", node.EtcdLook},
		"the leader is lost":   {"LN", 3 * leaderCheck},
		"two quick elections":  {"NLNL", node.EtcdLook},
		"etcd does not answer": {"F", node.EtcdLook},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				limited, cancel := context.WithTimeout(t.Context(), node.EtcdLook)
				defer cancel()
				began, n := time.Now(), 0
				ctx, stop := whileLed(limited, func(context.Context) (s cluster.EtcdState, err error) {
					switch row.checks[min(n, len(row.checks)-1)] {
					case 'L':
						s.Leader = 1
					case 'F':
						err = errors.New("no answer")
					}
					n++
					return s, err
				})
				defer stop()
				if <-ctx.Done(); time.Since(began) != row.want {
					t.Errorf("the read ends after %s, want %s", time.Since(began), row.want)
				}
			})
		})
	}
}
