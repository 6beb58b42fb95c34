package page

import (
	"net"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// addBlockedPorts adds the ports to open to the step for that code. They replace the other actions if nothing else is
// wrong with the voters, and come first if they may be the cause.
func (n *NextStep) addBlockedPorts(s control.Status, code control.Code) {
	var open []Action
	for _, b := range s.BlockedPorts {
		_, port, _ := net.SplitHostPort(b.Address)
		open = append(open, say("Allow TCP connections from "+strings.Join(b.From, ", ")+" to port "+port+" on "+b.Node+
			": check the firewalls at both ends, and the network between them. Leave etcd running: it reconnects by itself."))
	}
	hasOtherAilment := slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return n.Ailment != "" && n.Ailment != plan.BadLink })
	switch {
	case open == nil:
	case code == control.CodeVoterImpaired && !hasOtherAilment:
		n.Actions, n.Section = open, "docs/reference/rare-incidents.md#a-blocked-peer-port"
		if !s.BackupOnly {
			n.Actions = append(n.Actions, doctor("Then check the connections again:"))
		}
	case code.IsOutage(), code == control.CodeVotersUnhealthy, code == control.CodeVoterImpaired, code == control.CodeWritesStuck:
		n.Actions = append(open, n.Actions...)
	}
}
