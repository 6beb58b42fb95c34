package status

import (
	"cmp"
	"maps"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Spread says whether the healthy voters keep quorum without any one zone, or any one region.
type Spread struct {
	CanLose  bool     `json:"can_lose"`
	Critical []string `json:"critical,omitempty"` // those whose loss would cost the quorum
}

// WithPlaces adds the nodes' zones and regions from the discovered peers, and which of them the
// cluster can lose. A node's own zone takes precedence.
func (s Status) WithPlaces(peers []cluster.Peer) Status {
	s.Nodes = slices.Clone(s.Nodes)
	var serving []Node
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if at := slices.IndexFunc(peers, func(p cluster.Peer) bool { return p.Name == n.Name }); at >= 0 {
			n.Zone, n.Region = cmp.Or(n.Zone, peers[at].Zone), peers[at].Region
		}
		if (n.Role == "leader" || n.Role == "voter") && (n.Health == "healthy" || n.Vouched) {
			serving = append(serving, *n)
		}
	}
	if s.Starting || len(serving) < cluster.Quorum(s.Voters) {
		return s
	}
	s.Regions = spread(s.Voters, serving, func(n Node) string { return n.Region })
	s.Zones = spread(s.Voters, serving, func(n Node) string {
		// Some clouds number the zones of each region from 1.
		if s.Regions != nil && n.Zone != "" && slices.ContainsFunc(serving, func(m Node) bool { return m.Zone == n.Zone && m.Region != n.Region }) {
			return n.Region + "/" + n.Zone
		}
		return n.Zone
	})
	return s
}

// spread is nil unless the place of every serving voter is known.
func spread(voters int, serving []Node, place func(Node) string) *Spread {
	in := map[string]int{}
	for _, n := range serving {
		in[place(n)]++
	}
	if in[""] > 0 || len(serving) == 0 {
		return nil
	}
	critical := slice.Where(slices.Sorted(maps.Keys(in)), func(name string) bool { return len(serving)-in[name] < cluster.Quorum(voters) })
	return &Spread{CanLose: len(critical) == 0, Critical: critical}
}
