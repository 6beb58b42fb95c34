package meter

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/top"
)

// told is how many clients and groups a member tells. It is more than a view lists, so that what is
// spread over the members adds up.
const told = 200

// Load returns the load of the last top.Window.
func (m *Meter) Load() (l top.Local) {
	now := m.now()
	m.totals.each(now, func(name []byte, s sample) { l.Total.Load = l.Total.Add(loadOf(name, s)) })
	clients := m.clientRows(now)
	for name, n := range m.watchesByClient() {
		l.Total.Watches += n
		clients = append(clients, top.ClientLoad{Client: decodeClient([]byte(name)), Held: top.Held{Watches: n}})
	}
	if e := m.etcd.Load(); e != nil {
		m.leases.sweep(*e)
	}
	for name, n := range m.leases.byClient() {
		l.Total.Leases += n
		clients = append(clients, top.ClientLoad{Client: decodeClient([]byte(name)), Held: top.Held{Leases: n}})
	}
	var groups []top.Group
	m.prefixes.each(now, func(name []byte, s sample) {
		prefix := name[2:]
		g := top.Group{Parent: escaped(prefix[:name[1]]), Load: loadOf(name, s)}
		if len(prefix) > int(name[1]) {
			g.Child = escaped(prefix)
		}
		groups = append(groups, g)
	})
	l.Clients, l.Groups, l.Slowest = top.HeaviestClients(clients, told), top.HeaviestGroups(groups, told), m.slowest.list(now)
	return l
}

func loadOf(name []byte, s sample) top.Load { return top.One(operations[name[0]].name, s.Counts) }

func (m *Meter) clientRows(now time.Duration) (rows []top.ClientLoad) {
	m.clients.each(now, func(name []byte, s sample) {
		rows = append(rows, top.ClientLoad{Client: decodeClient(name[1:]), Load: loadOf(name, s)})
	})
	return rows
}

// Requests are slow if this many are, and they are at least a hundredth of all.
const leastSlow = 10

// Slowness returns nil unless requests are slow. It is cheap then.
func (m *Meter) Slowness() *cluster.SlowRequests {
	now, s := m.now(), cluster.SlowRequests{}
	m.totals.each(now, func(name []byte, of sample) {
		if s.Bytes += of.Bytes(); operations[name[0]].quick {
			s.Slow, s.Requests = s.Slow+of.slow, s.Requests+of.Requests
		}
	})
	if s.Slow < leastSlow || 100*s.Slow < s.Requests {
		return nil
	}
	for _, c := range top.HeaviestClients(m.clientRows(now), 3) {
		s.Heaviest = append(s.Heaviest, cluster.ClientBytes{Client: c.Client.String(), Bytes: c.Bytes()})
	}
	return &s
}
