package cluster

import (
	"slices"
	"strings"
	"time"
)

// Conversion is what a node with --tls-convert reports of its way from plain text to TLS.
type Conversion struct {
	// Peers says that the node has a peer certificate.
	Peers bool `json:"peers,omitempty"`
	// Prepared says that its etcd runs with the certificates, or will at its next start.
	Prepared bool `json:"prepared,omitempty"`
	// PeerTLS says that its running etcd serves the peer port with TLS.
	PeerTLS bool `json:"peer_tls,omitempty"`
	// Chain is its peer certificate and the intermediates, in DER.
	Chain [][]byte `json:"chain,omitempty"`
	// Checked has, by node name, why its etcd could not reach that node's over TLS; "": it could.
	Checked map[string]string `json:"checked,omitempty"`
	// PlainClients have used its client port or its agent's port without TLS.
	PlainClients []PlainClient `json:"plain_clients,omitempty"`
	// Counted says that PlainClients include those of the client port. An external etcd does not tell.
	Counted bool `json:"counted,omitempty"`
}

// PlainClient is a host that has connected without TLS.
type PlainClient struct {
	Host string    `json:"host"`
	Open int       `json:"open_connections"`
	Last time.Time `json:"last_seen"`
}

// PlainClientsPath is where the built-in etcd lists its PlainClients, while it serves both kinds.
const PlainClientsPath = "/quorate/plain-clients"

// IsTLS reports that a URL has the scheme https.
func IsTLS(url string) bool { return strings.HasPrefix(url, "https://") }

// Address returns a URL without its scheme. It identifies a member, whose scheme may change.
func Address(url string) string {
	if IsTLS(url) {
		return url[len("https://"):]
	}
	return strings.TrimPrefix(url, "http://")
}

// UsesTLS reports that other members connect to this one with TLS.
func (m Member) UsesTLS() bool { return slices.ContainsFunc(m.PeerURLs, IsTLS) }

// ListensAs is Listens for the address and its scheme.
func (m Member) ListensAs(u string) bool {
	return slices.ContainsFunc(m.PeerURLs, func(own string) bool { return SameURL(own, u) && IsTLS(own) == IsTLS(u) })
}

// ReachesTLS reports that the node's etcd can connect to members that use TLS.
func (r Report) ReachesTLS() bool {
	return IsTLS(r.PeerURL) || r.Conversion != nil && r.Conversion.Peers
}

// ConversionWaits says why no member may move its peer port to TLS now, or returns "". Every
// node must be able to connect to every other one with TLS first.
func ConversionWaits(members []Member, reports []Report) string {
	for _, m := range members {
		if !slices.ContainsFunc(reports, func(r Report) bool { return m.Listens(r.PeerURL) }) {
			return "the agent of " + m.Label() + " does not respond"
		}
	}
	reports = slices.DeleteFunc(slices.Clone(reports), func(r Report) bool { return r.Leaving })
	slices.SortFunc(reports, func(a, b Report) int { return strings.Compare(a.Name, b.Name) })
	for _, r := range reports {
		if why := r.unprepared(); why != "" {
			return why
		}
	}
	for _, r := range reports {
		for _, other := range reports {
			if r.Conversion == nil || other.Conversion == nil {
				continue
			}
			if why, checked := r.Conversion.Checked[other.Name]; !checked {
				return r.Name + " has not checked the peer certificate of " + other.Name + " yet"
			} else if why != "" {
				return r.Name + " cannot use TLS with " + other.Name + ": " + why
			}
		}
	}
	return ""
}

func (r Report) unprepared() string {
	switch c := r.Conversion; {
	case c == nil && r.ReachesTLS():
	case c == nil:
		return "restart the agent of " + r.Name + " with the TLS settings and --tls-convert"
	case !c.Peers:
		return r.Name + " has no peer certificate"
	case r.Etcd.Foreign:
		return "stop the old etcd service on " + r.Name + ", so that quorate starts etcd"
	case !c.Prepared:
		return "etcd on " + r.Name + " has yet to restart with its certificates"
	}
	return ""
}
