package agents

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// role is what a group of machines is there for.
type role int

const (
	production role = iota
	standby         // waits in another region to take over, as the manual allows
	drill           // was given production's store, or a copy of it
	unrelated       // runs another cluster of the same name
	duplicate       // boots copies of production's disks
)

// config is an agent's flags.
type config struct {
	size          int
	store, second *bucket // each may be nil
	foundingWait  time.Duration
	backupOnly    bool
	manual        bool          // --no-auto-recover
	keep          int           // --backup-keep; 0: 10
	window        time.Duration // --backup-window; 0: none
	backupEvery   time.Duration // --backup-interval; 0: an hour
}

func (c config) stores() []*bucket {
	if c.store == nil {
		return nil
	}
	if c.second == nil {
		return []*bucket{c.store}
	}
	return []*bucket{c.store, c.second}
}

// group is the machines that one discovery provider lists.
type group struct {
	config
	prefix     string // of its machines' names
	role       role
	realm      int    // groups in different realms never reach each other, and may use the same addresses
	static     bool   // its provider is a list of addresses, which cannot say that a machine is gone
	onEC2      bool   // its provider is the platform, which names the machines that it has destroyed
	namespaced bool   // its provider names the realm, as Kubernetes names a namespace
	ca         string // empty: production's
	idle       bool   // its clients do not write
	pruned     bool   // an operator has taken destroyed machines off the list, as a bootstrap without a store requires
	listed     []*machine
}

// found adds a group with that many machines, which are still off.
func (w *world) found(g group, machines int) (*group, []*machine) {
	w.with(func() { w.groups = append(w.groups, &g) })
	for range machines {
		w.add(&g)
	}
	return &g, w.machinesOf(&g)
}

// machinesOf returns those that have not been destroyed.
func (w *world) machinesOf(g *group) []*machine {
	return slices.DeleteFunc(w.all(), func(m *machine) bool { return m.g != g })
}

// answer is what a discovery provider says of a machine.
type answer string

const (
	listed     answer = "in their group"
	terminated answer = "terminated"
	omitted    answer = "omitted"
)

// mislead makes the provider of some machines give that answer about others.
func (w *world) mislead(askers []*machine, a answer, about ...*machine) {
	w.change(fmt.Sprintf("discovery tells %s that %s are %s", names(askers), names(about), a), func() {
		for _, m := range askers {
			for _, other := range about {
				m.misled[other] = a
			}
		}
	})
}

func (w *world) correctDiscovery(askers ...*machine) {
	w.change("discovery is correct for "+names(askers), func() {
		for _, m := range askers {
			if len(m.misled) > 0 {
				m.misledUntil = time.Now()
			}
			clear(m.misled)
		}
	})
}

// cutDiscovery makes the machines' provider fail or hang, or work again.
func (w *world) cutDiscovery(f linkFault, ms ...*machine) {
	w.change(fmt.Sprintf("discovery %s for %s", cmp.Or(f, "works"), names(ms)), func() {
		for _, m := range ms {
			m.discovery = f
		}
	})
}

// noTLS is the ca of a group that has none.
const noTLS = "none"

func (m *machine) site() cluster.Site {
	switch {
	case m.g.namespaced:
		return cluster.Site(fmt.Sprint("namespace ", m.realm))
	case m.g.ca == noTLS:
		return ""
	}
	return cluster.SiteOf("ca", m.g.ca)
}

// View implements agent.Source.
func (r *run) View(ctx context.Context) (cluster.View, error) {
	if err := r.send(request{to: toDiscovery}); err != nil {
		return cluster.View{}, err
	}
	m := r.m
	switch locked(m.w, func() linkFault { return m.discovery }) {
	case fails:
		return cluster.View{}, errUnavailable
	case hangs:
		return cluster.View{}, errors.Join(r.wait(ctx, tcpLimit), errUnavailable)
	}
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	v := cluster.View{Authoritative: !m.g.static, Site: m.site()}
	listed := slices.Clone(m.g.listed)
	for other := range m.misled {
		if other.g != m.g {
			listed = append(listed, other)
		}
	}
	for _, other := range listed {
		p := cluster.Peer{ID: other.name, Name: other.name, Host: other.host, State: cluster.Running, ClientPort: clientPort, PeerPort: peerPort, AgentPort: agentPort}
		gone := other.destroyed && other.g == m.g || m.misled[other] == terminated
		if gone {
			p.State = cluster.Terminated
		}
		if other.destroyed && other.g == m.g && m.g.onEC2 {
			v.Terminated = append(v.Terminated, other.name)
		} else if m.misled[other] != omitted && !(gone && (m.g.static || m.g.pruned)) {
			v.Peers = append(v.Peers, p)
		}
	}
	cluster.SortPeers(v.Peers)
	return v, nil
}
