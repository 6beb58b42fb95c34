//go:build integration

package e2e

import "testing"

// TestLeaderDropsLargePackets: heartbeats pass, so Raft keeps a leader that can commit nothing.
func TestLeaderDropsLargePackets(t *testing.T) {
	t.Parallel()
	wire(newRig(t), 3).leavesSmallMTU(t)
}
