//go:build integration

package robustness

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/test/conformance/rig"
)

// fault is what happens to a cluster under load. Each checks that it has taken effect.
type fault struct {
	name    string
	etcd    string             // see rig.Options
	prepare func(*rig.Cluster) // before the traffic begins
	inject  func(*rig.Cluster, *load)
}

var faults = []fault{
	{name: "crash", inject: crash},
	{name: "freeze", inject: freeze},
	{name: "partition", inject: partition},
	{name: "roll", inject: roll},
	{name: "upgrade", etcd: etcdbin.V36, prepare: offerUpgrade, inject: upgrade},
	{name: "transfer", inject: transfer},
	{name: "defragmentation", inject: defragment},
	{name: "replacement", prepare: func(c *rig.Cluster) { c.NewMachine() }, inject: replace},
}

// withoutLeader removes the leader, and waits until the others have elected one and take writes.
func withoutLeader(c *rig.Cluster, l *load, remove func(*rig.Machine)) *rig.Machine {
	leader := c.Leader()
	id := leader.Status().Header.MemberId
	remove(leader)
	c.Await("an election", func(context.Context) error {
		if now := c.Others(leader)[0].Status().Leader; now == 0 || now == id {
			return errors.New("no other member leads")
		}
		return nil
	})
	l.advances()
	return leader
}

func crash(c *rig.Cluster, l *load)  { withoutLeader(c, l, (*rig.Machine).PowerOff).Boot() }
func freeze(c *rig.Cluster, l *load) { withoutLeader(c, l, (*rig.Machine).Freeze).Thaw() }

// partition cuts the leader off from its peers, but not from the clients.
func partition(c *rig.Cluster, l *load) {
	withoutLeader(c, l, func(leader *rig.Machine) {
		for _, m := range c.Others(leader) {
			c.Net.Cut(leader.Host, m.Host)
		}
	})
	c.Net.Heal()
}

func roll(c *rig.Cluster, _ *load) {
	before := c.Leader().Status().RaftTerm
	c.Order("roll", "--yes")
	require.Greater(c.T, c.Leader().Status().RaftTerm, before, "the leader has not restarted")
}

// offerUpgrade follows "Upgrade to the built-in etcd" in the manual, up to the command.
func offerUpgrade(c *rig.Cluster) {
	running := c.Etcd
	if c.Etcd = ""; rig.Plain() {
		c.Etcd = etcdbin.V37
	}
	for _, m := range c.Members {
		etcdbin.Add(c.T, filepath.Join(m.DataDir, "etcd-versions"), running)
		m.StopAgent()
		m.Boot()
		c.Settle()
		require.Equal(c.T, running, m.Status().Version)
	}
}

func upgrade(c *rig.Cluster, _ *load) {
	c.Order("upgrade", "--yes", "--to", etcdbin.V37)
	for _, m := range c.Members {
		require.Equal(c.T, etcdbin.V37, m.Status().Version)
	}
	c.RequireGates()
}

func transfer(c *rig.Cluster, l *load) {
	for i := range 4 {
		c.Await("a leadership transfer", func(ctx context.Context) error {
			leader := c.Leader()
			_, err := leader.Client.MoveLeader(ctx, c.Others(leader)[i%2].Status().Header.MemberId)
			return err
		})
		l.advances()
	}
}

func defragment(c *rig.Cluster, l *load) {
	for _, m := range c.Members {
		_, err := m.Client.Defragment(c.T.Context(), m.Endpoint())
		require.NoError(c.T, err)
		l.advances()
	}
}

func replace(c *rig.Cluster, l *load) {
	withoutLeader(c, l, func(leader *rig.Machine) { c.Replace(leader, c.All[3]) })
}
