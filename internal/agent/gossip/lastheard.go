package gossip

import (
	"cmp"
	"maps"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
)

// Dated adds what only this agent's memory holds: since when the cluster is in its state, and when
// each unresponsive member was last heard.
func (gs *Gossip) Dated(s control.Status) control.Status {
	s.AgentStarted = gs.Since
	gs.lastMu.Lock()
	defer gs.lastMu.Unlock()
	for i, n := range s.Nodes {
		if n.Unresponsive() {
			s.Nodes[i].LastHeard = gs.last[cluster.Address(n.Host)]
		}
	}
	s.NoteLastHeard()
	return gs.onset.Date(s)
}

func (gs *Gossip) noteHeard(r cluster.Report) {
	gs.lastMu.Lock()
	defer gs.lastMu.Unlock()
	gs.last[cluster.Address(r.PeerURL)] = status.Heard{At: time.Now(), Index: cmp.Or(r.Etcd.Index, r.Disk.Index), Damaged: r.Damaged}
}

// forgetHeard drops the agents that are no longer asked. targets are peer URLs, by agent URL.
func (gs *Gossip) forgetHeard(targets map[string]string) {
	asked := map[string]bool{}
	for _, peerURL := range targets {
		asked[cluster.Address(peerURL)] = true
	}
	gs.lastMu.Lock()
	defer gs.lastMu.Unlock()
	maps.DeleteFunc(gs.last, func(address string, h status.Heard) bool { return !asked[address] && time.Since(h.At) > time.Hour })
}
