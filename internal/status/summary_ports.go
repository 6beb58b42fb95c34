package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/slice"
)

// BlockedPort is the peer port of a voter whose etcd runs, and to which other voters cannot connect.
type BlockedPort struct {
	Node    string   `json:"node"`
	Address string   `json:"address"` // host:port
	From    []string `json:"from"`    // the names of those voters
}

func (b BlockedPort) String() string {
	return fmt.Sprintf("%s cannot connect to the peer port of %s, %s, although its etcd is running", strings.Join(b.From, ", "), b.Node, b.Address)
}

// blockedPorts reads the link probes, which fail alike whether packets are rejected or dropped.
func blockedPorts(members []cluster.Member, reports []cluster.Report, now time.Time) (all []BlockedPort) {
	type voter struct {
		cluster.Member
		report cluster.Report
	}
	var heard []voter
	for _, m := range cluster.Voters(members) {
		i := slices.IndexFunc(reports, func(r cluster.Report) bool { return m.Listens(r.PeerURL) })
		if i >= 0 && reports[i].Etcd.Running && reports[i].Stall == "" && fresh(reports, reports[i], now) {
			heard = append(heard, voter{m, reports[i]})
		}
	}
	slices.SortFunc(heard, func(a, b voter) int { return strings.Compare(a.report.Name, b.report.Name) })
	for _, to := range heard {
		b := BlockedPort{Node: to.report.Name, Address: cluster.Address(to.PeerURLs[0])}
		for _, from := range heard {
			there, back := from.report.Care.LinkTo(to.ID), to.report.Care.LinkTo(from.ID)
			// Until the way back is probed and settled, the failures may be from before a restart.
			isSettled := back.Member != 0 && !back.New
			if from.ID != to.ID && there.Down() && !there.LargeOnly && isSettled {
				b.From = append(b.From, from.report.Name)
			}
		}
		if b.From != nil && respondsLocally(to.ID, to.report) {
			all = append(all, b)
		}
	}
	return all
}

// respondsLocally reports that a member's etcd answers its own agent, so it is not down, paused, hung or loading.
func respondsLocally(id cluster.MemberID, r cluster.Report) bool {
	own := r.Care.LinkTo(id)
	onPeerPort := own.Probes > 0 && own.Failed == 0 && !own.New
	onClientPort := r.Etcd.Healthy && r.Etcd.MemberID == id // a firewall may block the local probe too
	return (onPeerPort || onClientPort) && !r.Care.Paused && !r.Restarting
}

// explainBadLinks puts the port and the direction in the place of the leader's comparison of links.
func (s *Status) explainBadLinks() {
	for i, n := range s.Nodes {
		why := slice.Map(slice.Where(s.BlockedPorts, func(b BlockedPort) bool { return s.explainsBadLink(b, n) }), BlockedPort.String)
		if why != nil {
			s.Nodes[i].Ails = plan.BadLink + ": " + strings.Join(why, "; ")
		}
	}
}

// explainsBadLink is false for a link that is cut in both directions.
func (s *Status) explainsBadLink(b BlockedPort, n Node) bool {
	isConcerned := b.Node == n.Name || slices.Contains(b.From, n.Name)
	isOneWay := slices.ContainsFunc(b.From, func(from string) bool { return !s.isBlocked(b.Node, from) })
	return n.Ailment == plan.BadLink && isConcerned && isOneWay
}

func (s *Status) isBlocked(from, to string) bool {
	return slices.ContainsFunc(s.BlockedPorts, func(b BlockedPort) bool { return b.Node == to && slices.Contains(b.From, from) })
}
