package builtin

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"sort"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/split"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	// expiryNotice is how long before a client's certificate expires the client is listed.
	expiryNotice = 14 * 24 * time.Hour
	// shortLived certificates are renewed by a program, and connections often outlast them.
	shortLived = 48 * time.Hour
)

// listExpiringClients tells the agent whose certificates need renewing.
func (g *gated) listExpiringClients(w http.ResponseWriter, r *http.Request) {
	<-g.up
	var members []string
	for _, m := range g.etcd.Server.Cluster().Members() {
		for _, address := range slices.Concat(m.ClientURLs, m.PeerURLs) {
			if u, err := url.Parse(address); err == nil {
				members = append(members, u.Hostname())
			}
		}
	}
	clients := slices.Concat(slice.Map(g.ports.ports, (*split.Port).Clients)...)
	list := expiring
	if r.URL.Query().Has("earliest") {
		list = earliest
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(list(clients, members, time.Now()))
}

// expiring lists the connected clients whose certificates expire soon.
func expiring(clients []split.Client, memberHosts []string, now time.Time) []cluster.ExpiringClient {
	all := byExpiry(slices.DeleteFunc(clients, func(c split.Client) bool { return !c.Closed.IsZero() }), memberHosts)
	return all[:countSoon(all, now)]
}

// earliest is the answer at cluster.EarliestClientsPath.
func earliest(clients []split.Client, memberHosts []string, now time.Time) []cluster.ExpiringClient {
	all := byExpiry(clients, memberHosts)
	return all[:max(countSoon(all, now), min(1, len(all)))]
}

func countSoon(sorted []cluster.ExpiringClient, now time.Time) int {
	return sort.Search(len(sorted), func(i int) bool { return sorted[i].Expires.Sub(now) >= expiryNotice })
}

// byExpiry lists each name and host once, the earliest expiry first. A connection keeps the
// certificate with which it was opened, so the latest expiry of a client's connections counts.
// The members' own certificates are left out: each agent watches its files.
func byExpiry(clients []split.Client, memberHosts []string) []cluster.ExpiringClient {
	latest := map[cluster.ExpiringClient]time.Time{}
	for _, c := range clients {
		leaf := c.Cert
		if leaf.NotAfter.Sub(leaf.NotBefore) < shortLived || pki.IsSelfIssued(leaf) || servesAny(leaf, memberHosts) {
			continue
		}
		who := cluster.ExpiringClient{Name: cmp.Or(leaf.Subject.CommonName, leaf.Subject.String()), Host: c.Host}
		if leaf.NotAfter.After(latest[who]) {
			latest[who] = leaf.NotAfter
		}
	}
	all := []cluster.ExpiringClient{}
	for who, expires := range latest {
		who.Expires = expires
		all = append(all, who)
	}
	slices.SortFunc(all, func(a, b cluster.ExpiringClient) int {
		return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Host, b.Host))
	})
	return all
}

// servesAny reports that c is a server certificate for one of the hosts.
func servesAny(c *x509.Certificate, hosts []string) bool {
	return (len(c.ExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth)) &&
		slices.ContainsFunc(hosts, func(h string) bool { return c.VerifyHostname(h) == nil })
}
