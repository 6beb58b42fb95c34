package plan

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// A new cluster is protected, or it does not start. An existing one keeps what it has.

// Protection is what a node's settings protect. The zero value forbids nothing.
type Protection struct {
	// Refusal says why these settings may not start a new cluster.
	Refusal string `json:"refusal,omitempty"`
	// Open is for status.
	Open cluster.Unprotected `json:"open,omitzero"`
	// MutualTLS says that all three ports require a certificate.
	MutualTLS bool `json:"mutual_tls,omitempty"`
	// These say that the settings lack a kind of TLS, and that the owner has not said so.
	OmitsClientTLS bool `json:"omits_client_tls,omitempty"`
	OmitsPeerTLS   bool `json:"omits_peer_tls,omitempty"`
	OmitsMutualTLS bool `json:"omits_mutual_tls,omitempty"`
}

const (
	codeUnprotected Code = "bootstrap_unprotected"
	codeTLSOmitted  Code = "tls_omitted"
)

// EndsAgent reports a refusal with which the agent exits: only other settings end it, and its own port may be open.
func (c Code) EndsAgent() bool { return c == codeUnprotected || c == codeTLSOmitted }

// ExitReason is what the agent says as it exits with that code.
func ExitReason(o Observation, c Code) string {
	switch s := o.Settings; {
	case c != codeUnprotected:
		return c.Text()
	case s.Pods:
		return s.Protection.Refusal + "\n" + s.BootstrapHint
	}
	return o.Settings.Protection.Refusal
}

// guardBootstrap refuses an unprotected first bootstrap, as soon as the cluster is known to be new.
// Until then this node may be a replacement in an open cluster.
func guardBootstrap(o Observation, d Decision) Decision {
	why := strings.ReplaceAll(o.Settings.Protection.Refusal, "\n", " ")
	switch {
	case why == "", !o.Ledger.Charter.Absent():
		return d
	case d.Verb == VerbFound, awaitsOnlyPeers(o, d):
		return refuse(codeUnprotected, why)
	case d.Code == "peer_unresponsive", d.Code == "consent_too_few_peers":
		return d.adding("if this is a new cluster, it will be refused: " + why)
	}
	return d
}

// awaitsOnlyPeers reports that nothing but more peers with empty disks is missing for a first bootstrap.
func awaitsOnlyPeers(o Observation, d Decision) bool {
	switch d.Code {
	case "proposal_awaited": // every peer has answered with an empty disk
		return true
	case "too_few_peers", "discovery_incomplete":
		_, held := epochObstacle(o)
		noHistory := o.Ledger.Backup.Absent() || o.Ledger.Backup.Value().Imported
		return noHistory && !held && !peersUntried(o)
	}
	return false
}

// dropsTLS reports that the last members had TLS that this node's settings leave out.
func dropsTLS(o Observation) bool {
	p, last := o.Settings.Protection, o.lastMembers()
	peerTLS := func(m lastMember) bool { return m.UsesTLS() }
	clientTLS := func(m lastMember) bool {
		return len(m.ClientURLs) > 0 && !slices.ContainsFunc(m.ClientURLs, func(u string) bool { return !cluster.IsTLS(u) })
	}
	return p.OmitsPeerTLS && last.any(peerTLS) ||
		p.OmitsClientTLS && last.any(clientTLS) ||
		p.OmitsMutualTLS && o.Ledger.Checkpoint.Value().MutualTLS
}
