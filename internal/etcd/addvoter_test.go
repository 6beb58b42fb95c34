//go:build integration

package etcd

import (
	"errors"
	"testing"
)

// TestOneVoterForEachList: a second node that saw the same list adds nothing, and a refused
// addition does not hold the next one up.
func TestOneVoterForEachList(t *testing.T) {
	a, b := newMember(t, "a", "127.0.0.61"), newMember(t, "b", "127.0.0.62")
	a.found()
	seen, _, err := a.agent.Members(limit(t))
	must(t, err)
	if err := a.agent.AddVoter(limit(t), a.peerURL(), seen); !errors.Is(err, ErrPeerURLExists) {
		t.Fatalf("an address that is in use: %v", err)
	}
	must(t, a.agent.AddVoter(limit(t), b.peerURL(), seen))
	b.start(Start{State: StateExisting, InitialCluster: a.initialCluster() + "," + b.initialCluster()})
	b.waitHealthy()
	if err := b.agent.AddVoter(limit(t), "http://127.0.0.63:1", seen); !errors.Is(err, ErrOtherJoining) {
		t.Errorf("with an outdated list: %v", err)
	}
}
