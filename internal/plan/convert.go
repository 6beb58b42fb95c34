package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// A conversion to TLS keeps no state of its own. The member list says which members use TLS,
// and a converting node's etcd always starts with the scheme of its entry. In its turn, a
// member changes its entry and restarts. If it is interrupted between the two, its etcd
// differs from its entry, which is a reason for another turn.

// StaleTLS is the reason for a restart that changes which ports use TLS.
const StaleTLS cluster.StaleReason = "its TLS settings have changed"

// ConvertingSelf returns who a node with --tls-convert is. Its peer URL has https from the
// moment at which any member's has: all can connect with TLS then, so new members begin with it.
func ConvertingSelf(o Observation) Self {
	members, _ := o.knownMembers()
	converted := slices.ContainsFunc(members, cluster.Member.UsesTLS) ||
		slices.ContainsFunc(o.Ledger.Charter.Value().Founders, func(f cluster.Founder) bool { return cluster.IsTLS(f.PeerURL) })
	if converted && o.Process.Conversion.Peers {
		o.Self.Scheme, o.Self.PeerURL = "https", withTLS(o.Self.PeerURL)
	}
	return o.Self
}

func withTLS(url string) string { return "https://" + cluster.Address(url) }

// ConversionDue reports that the running etcd of a node with --tls-convert must restart.
func ConversionDue(o Observation) bool {
	c := o.Process.Conversion
	m, listed := cluster.ByID(o.electorate(), o.Disk.MemberID)
	return !c.Prepared || listed && c.Peers && m.UsesTLS() != c.PeerTLS || len(o.convertsEntry()) > 0
}

// convertsEntry returns the step that gives this member's peer URL https, if it may have it now.
func (o Observation) convertsEntry() []Step {
	members := o.Members.Value() // known only to a healthy voter
	m, listed := cluster.ByID(members, o.Disk.MemberID)
	if o.Process.Conversion == nil || !listed || m.UsesTLS() || cluster.ConversionWaits(members, o.answers()) != "" {
		return nil
	}
	return []Step{UpdateMember{m.ID, m.Label(), withTLS(o.Self.PeerURL)}}
}

// lacksTLS reports that a node would join in plain text although some member uses TLS. A converting
// node asks so until it has heard of the members.
func lacksTLS(r cluster.Report, members []cluster.Member) bool {
	return !cluster.IsTLS(r.PeerURL) && slices.ContainsFunc(members, cluster.Member.UsesTLS)
}
