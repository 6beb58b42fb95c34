package page

import (
	"net"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// addBlockedPorts adds the ports to open. They replace the other actions if nothing else is
// wrong with the voters, and come first if they may be the cause.
func (n *NextStep) addBlockedPorts(s control.Status) {
	var open []Action
	for _, b := range s.BlockedPorts {
		_, port, _ := net.SplitHostPort(b.Address)
		open = append(open, say("Allow TCP connections from "+strings.Join(b.From, ", ")+" to port "+port+" on "+b.Node+
			": check the firewalls at both ends, and the network between them. Leave etcd running: it reconnects by itself."))
	}
	hasOtherAilment := slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return n.Ailment != "" && n.Ailment != plan.BadLink })
	switch {
	case open == nil:
	case s.Code == control.CodeVoterImpaired && !hasOtherAilment:
		n.Actions, n.Section = open, "docs/runbook.md#a-blocked-peer-port"
		if !s.BackupOnly {
			n.Actions = append(n.Actions, doctor("Then check the connections again:"))
		}
	case s.State == control.NoQuorum, s.Code == control.CodeVotersUnhealthy, s.Code == control.CodeVoterImpaired, s.Code == control.CodeWritesStuck:
		n.Actions = append(open, n.Actions...)
	default:
		n.Actions = append(n.Actions, open...)
	}
}

func hasBlockedPort(s control.Status, n control.Node) bool {
	return slices.ContainsFunc(s.BlockedPorts, func(b control.BlockedPort) bool { return b.Node == n.Name })
}
