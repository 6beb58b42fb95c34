package agent

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

type sourceFunc func() (cluster.View, error)

func (f sourceFunc) View(context.Context) (cluster.View, error) { return f() }

// TestLinger: a pod that cannot find out why it must stop may be one that is scaled away.
func TestLinger(t *testing.T) {
	self := cluster.Peer{Name: "a", Host: "a", PeerPort: 2380, State: cluster.Running, Grace: 90 * time.Second}
	for name, row := range map[string]struct {
		state cluster.PeerState
		err   error
		want  time.Duration
	}{
		"deleted by hand":      {cluster.Running, nil, 0},
		"scaled to 0":          {"", cluster.ErrGroupStops, 0},
		"never removed":        {cluster.Terminating, nil, 75 * time.Second},
		"the API server fails": {"", errors.New("timeout"), 75 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var signalled atomic.Bool
			a := newAgent(Options{}, Parts{Log: slog.New(slog.DiscardHandler), Source: sourceFunc(func() (cluster.View, error) {
				if p := self; signalled.Load() {
					p.State = row.state
					return cluster.View{Peers: []cluster.Peer{p}}, row.err
				}
				return cluster.View{Peers: []cluster.Peer{self}}, nil
			})})
			a.node.Publish(&node.Snapshot{Observation: plan.Observation{Self: plan.Self{Scheme: "http", PeerURL: self.PeerURL("http")},
				Disk: cluster.Disk{State: cluster.DiskData}}})
			go a.gossip.Run(t.Context())
			synctest.Wait()
			signalled.Store(true)
			began := time.Now()
			if a.linger(t.Context()); time.Since(began) != row.want {
				t.Errorf("%s: waited %s, want %s", name, time.Since(began), row.want)
			}
		})
	}
}
