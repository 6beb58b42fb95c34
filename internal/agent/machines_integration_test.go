//go:build integration

package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/agenttest"
)

// A cloud that hangs keeps nobody waiting; who has announced itself remembers
// it, and an attempt that failed is made again.
func TestACloudThatHangsDelaysNothing(t *testing.T) {
	r := newRig(t)
	r.settings.Size = 1
	r.writePeers()
	cloud := &cloudOf{hangs: true}
	source := fixed{Authoritative: true, Size: 1, Peers: []cluster.Peer{
		agenttest.CloudPeer("a", "127.0.2.61", cluster.Running, false), agenttest.CloudPeer("x", "127.0.2.62", cluster.Terminating, true)}}
	run := func() *rigNode {
		n := r.add("a", "127.0.2.61")
		n.startWith(func(a *Agent) { a.gossip.Source, a.cloud.Cloud = source, cloud })
		return n
	}
	n := run()
	r.wait("a release is asked for", 30*time.Second, func() bool { return cloud.count("release i-x") > 0 })
	r.wait("ready, though the release hangs", 30*time.Second, func() bool { ready, _ := n.agent.Ready(); return ready })
	if cloud.count("release timed out") > 0 {
		t.Error("the agent became ready only after the cloud call had timed out")
	}
	r.wait("announced at the second attempt", 40*time.Second, func() bool { return cloud.count("announce i-a") == 2 })
	file := filepath.Join(r.dir, "a", "announced")
	r.wait("that it is remembered", 5*time.Second, func() bool { raw, _ := os.ReadFile(file); return string(raw) == "here/i-a\n" })
	n.halt()
	n = run()
	r.wait("ready again", 30*time.Second, func() bool { ready, _ := n.agent.Ready(); return ready })
	r.wait("a round that knows", 5*time.Second, func() bool { return n.agent.node.Latest().Observation.Machines.Announced })
	if got := cloud.count("announce i-a"); got != 2 {
		t.Errorf("announced %d times, want 2", got)
	}
}

// cloudOf notes what is asked of it. Release hangs until its context ends,
// which it must: that is the contract.
type cloudOf struct {
	mu    sync.Mutex
	asked map[string]int
	hangs bool
}

func (c *cloudOf) note(what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asked == nil {
		c.asked = map[string]int{}
	}
	c.asked[what]++
}

func (c *cloudOf) count(what string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.asked[what]
}

func (c *cloudOf) Hold(_ context.Context, p cluster.Peer) error { c.note("hold " + p.ID); return nil }

func (c *cloudOf) Release(ctx context.Context, p cluster.Peer) error {
	c.note("release " + p.ID)
	if c.hangs {
		<-ctx.Done()
		c.note("release timed out")
	}
	return ctx.Err()
}

func (c *cloudOf) Condemn(_ context.Context, p cluster.Peer, _ string) error {
	c.note("condemn " + p.ID)
	return nil
}

func (c *cloudOf) Announce(_ context.Context, p cluster.Peer, _ cluster.Duty) error {
	c.note("announce " + p.ID)
	if c.count("announce "+p.ID) == 1 {
		return errors.New("throttled")
	}
	return nil
}

// fixed is a discovery provider whose answer never changes.
type fixed cluster.View

func (v fixed) View(context.Context) (cluster.View, error) { return cluster.View(v), nil }
