package sim

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// wrongAnswer is what the discovery provider says about a machine that is still there.
type wrongAnswer int

const (
	saidTerminated wrongAnswer = iota + 1
	omitted
)

func (a wrongAnswer) String() string { return [...]string{"listed", "terminated", "omitted"}[a] }

// mislead gives the machines wrong discovery answers about others, until the answers are corrected.
func (w *World) mislead(machines, about []*machine, answer wrongAnswer) {
	w.logf("FAULT: for %v, discovery has %v %s", machines, about, answer)
	for _, m := range machines {
		if m.misled == nil {
			m.misled = map[string]wrongAnswer{}
		}
		for _, x := range about {
			m.misled[x.id] = answer
		}
	}
}

func (w *World) correctDiscovery() {
	for _, m := range w.live {
		m.misled = nil
	}
}

// answerFor turns the true list into the one that m gets.
func (w *World) answerFor(m *machine, peers []cluster.Peer) (out []cluster.Peer) {
	if m.second {
		for _, x := range w.group(true) {
			out = append(out, x.peer())
		}
		return out
	}
	if len(m.misled) == 0 {
		return peers
	}
	for _, p := range peers {
		if m.misled[p.ID] == saidTerminated {
			p.State = cluster.Terminated
		}
		if m.misled[p.ID] != omitted {
			out = append(out, p)
		}
	}
	return out
}

// group returns the machines of the first or the second group.
func (w *World) group(second bool) []*machine {
	return slices.DeleteFunc(slices.Clone(w.live), func(m *machine) bool { return m.second != second })
}

// launchSecondGroup starts machines with the cluster's store and name, their own discovery
// provider, and no network path to the first group. The first group's prefixes for names
// and addresses are "n" and "10.0.0.".
func (w *World) launchSecondGroup(name, host string) {
	w.logf("FAULT: a second group starts on the same store")
	for i := range w.settings.Size {
		w.newMachine(fmt.Sprint(name, i+1), fmt.Sprint(host, i+1)).second = true
	}
}

// removeSecondGroup is an operator who has found the mistake.
func (w *World) removeSecondGroup() {
	for _, m := range w.group(true) {
		m.agent, m.etcd, m.off, m.lost = nil, nil, true, true
	}
	w.live = w.group(false)
}

// cutOff parts these machines from the rest of their group on every layer, and returns the rest.
func (w *World) cutOff(side []*machine) (rest []*machine) {
	rest = slices.DeleteFunc(w.group(false), func(m *machine) bool { return slices.Contains(side, m) })
	w.logf("FAULT: %v cut off from %v", side, rest)
	for _, a := range side {
		for _, b := range rest {
			w.cut[layerAgent][pair(a, b)], w.cut[layerEtcd][pair(a, b)] = true, true
		}
	}
	return rest
}

// launchSpares adds n machines, as a scaling group does for those that it takes for terminated.
func (w *World) launchSpares(n int) (spares []*machine) {
	for range n {
		spares = append(spares, w.newMachine(w.freshName()))
	}
	w.recordSource()
	return spares
}

// acquainted reports that one of the two agents calls the other. While discovery is right, all do.
func (w *World) acquainted(a, b *machine) bool {
	return !w.profile.wrongDiscovery || w.calls(a, b) || w.calls(b, a)
}

// calls follows the agent's gossip: its discovered peers, the agents that it has just heard, the
// members that it knows, and the former members in the bootstrap record.
func (w *World) calls(a, b *machine) bool {
	if a.agent == nil {
		return false
	}
	o, url := &a.agent.seen, b.peerURL()
	c, listens := o.Ledger.Charter.Value(), func(m cluster.Member) bool { return m.Listens(url) }
	h, heard := a.agent.heard[b.idx]
	return heard && w.now-h.at <= reportAge ||
		slices.ContainsFunc(o.View.Value().Peers, func(p cluster.Peer) bool { return p.Host == b.host }) ||
		slices.ContainsFunc(o.Members.Value(), listens) || slices.ContainsFunc(o.Ledger.Checkpoint.Value().Members, listens) ||
		slices.ContainsFunc(c.Founders, func(f cluster.Founder) bool { return f.PeerURL == url }) ||
		!a.legacy && slices.Contains(c.Former, url)
}
