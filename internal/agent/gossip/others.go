package gossip

import (
	"errors"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/failure"
)

// ours says that a report is of this cluster. Every report passes here before
// anything reads it: we go on asking at the addresses of members long gone, which
// clouds give to other people's machines, and others ask at ours. Called with mu held.
func (gs *Gossip) ours(r cluster.Report) bool {
	of := gs.ofAnother(r)
	if of != "" && !gs.others[r.PeerURL] && len(gs.others) < maxSpeeds { // they name themselves
		gs.others[r.PeerURL] = true
		gs.Log.Warn("ignoring an agent of another cluster", "name", r.Name, "peer_url", r.PeerURL, "of", of)
	}
	if of != "" { // an earlier report may have come before this node knew its cluster
		delete(gs.guests, cluster.Address(r.PeerURL))
	}
	return of == ""
}

// ofAnother is whose a report is that is not ours, in words; else "".
func (gs *Gossip) ofAnother(r cluster.Report) string {
	o := gs.Latest().Observation
	o.Settings.Cluster, o.Ledger, o.View = gs.Cluster, gs.Ledger.Facts(), gs.view
	return plan.OtherCluster(o, r)
}

// listedOthers are the machines that the peers source lists and whose agents
// answer as another cluster's. Called with mu held.
func (gs *Gossip) listedOthers(now time.Time) (others []string) {
	for _, p := range gs.view.Value().Peers {
		u := p.PeerURL(gs.Secure.Peer)
		for _, c := range gs.heard {
			if c.peerURL == u && c.other != "" && now.Sub(c.otherAt) <= node.ReportFresh {
				others = append(others, p.Name+" belongs to "+c.other)
			}
		}
	}
	return others
}

// BesideOthers adds to a status what is wrong with the peers source, and with whom TLS
// keeps this agent from.
func BesideOthers(s control.Status, o plan.Observation) control.Status {
	if len(o.Others) > 0 {
		s.Degrade(status.CodePeerOtherCluster, o.Others...)
	}
	s.NoteDistrusted(o.Distrusted)
	return s
}

// distrust notes that TLS keeps us from an agent, and why, or that it does not: empty. It is
// logged once for each reason until that agent answers. We go on asking at addresses that are
// somebody else's by now: of a machine that is not listed nothing is told. Called with mu held.
func (gs *Gossip) distrust(c *contact, why string) {
	c.distrust = why
	p, listed := gs.view.Value().PeerAt(gs.Secure.Peer, c.peerURL)
	if why == "" || !listed || failure.Same(why, c.told) {
		return
	}
	c.told = why
	gs.Log.Warn("the TLS connection to another agent failed", "name", p.Name, "host", p.Host, "error", why)
}

// distrusted are the machines of the peers source that TLS keeps us from, and why. Called
// with mu held.
func (gs *Gossip) distrusted() (all []string) {
	for _, p := range gs.view.Value().Peers {
		u := p.PeerURL(gs.Secure.Peer)
		for _, c := range gs.heard {
			if c.peerURL == u && c.distrust != "" {
				all = append(all, p.Name+": "+c.distrust)
			}
		}
	}
	return all
}

// failedWith returns the errors of that kind from the last exchanges with listed machines. Called with mu held.
func (gs *Gossip) failedWith(kind error) error {
	var all []error
	for _, p := range gs.view.Value().Peers {
		if c := gs.heard[p.AgentURL(gs.Secure.Agent)]; c != nil && errors.Is(c.err, kind) {
			all = append(all, c.err)
		}
	}
	return errors.Join(all...)
}
