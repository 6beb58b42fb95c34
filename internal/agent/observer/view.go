package observer

import (
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// View is the discovery provider without --peers: etcd's own member list. Each agent is expected on this one's port.
func (ob *Observer) View(context.Context) (v cluster.View, _ error) {
	s := ob.Latest()
	reports := append([]cluster.Report{s.Report}, s.Observation.Reports...)
	for _, m := range plan.KnownMembers(s.Observation) {
		if len(m.PeerURLs) == 0 {
			continue
		}
		p := cluster.Peer{Name: m.Label(), State: cluster.Running, ClientPort: ob.Etcd.ClientPort, AgentPort: ob.AgentPort}
		p.Host, p.PeerPort = hostPort(m.PeerURLs[0])
		if i := slices.IndexFunc(reports, func(r cluster.Report) bool { return m.Listens(r.PeerURL) }); i >= 0 {
			p.Name, p.Zone = reports[i].Name, reports[i].Zone
			_, p.AgentPort = hostPort(reports[i].Agent)
		}
		v.Peers = append(v.Peers, p)
	}
	cluster.SortPeers(v.Peers)
	return v, nil
}

func hostPort(url string) (host string, port int) {
	host, number, _ := net.SplitHostPort(cluster.Address(url))
	port, _ = strconv.Atoi(number)
	return host, port
}
