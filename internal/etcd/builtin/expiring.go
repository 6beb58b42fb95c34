package builtin

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/split"
)

const (
	// expiryNotice is how long before a client's certificate expires the client is listed.
	expiryNotice = 14 * 24 * time.Hour
	// shortLived certificates are renewed by a program, and connections often outlast them.
	shortLived = 48 * time.Hour
)

// listExpiringClients tells the agent whose certificates need renewing.
func (g *gated) listExpiringClients(w http.ResponseWriter, _ *http.Request) {
	<-g.up
	var members []string
	for _, m := range g.etcd.Server.Cluster().Members() {
		for _, address := range slices.Concat(m.ClientURLs, m.PeerURLs) {
			if u, err := url.Parse(address); err == nil {
				members = append(members, u.Hostname())
			}
		}
	}
	var clients []split.Client
	for _, p := range g.ports.ports {
		clients = append(clients, p.Clients()...)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(expiring(clients, members, time.Now()))
}

// expiring lists each name and host once, the earliest expiry first. A connection keeps the
// certificate with which it was opened, so the latest expiry of a client's connections counts.
// The members' own certificates are left out: each agent watches its files.
func expiring(clients []split.Client, memberHosts []string, now time.Time) []cluster.ExpiringClient {
	latest := map[cluster.ExpiringClient]time.Time{}
	for _, c := range clients {
		leaf := c.Cert
		if leaf.NotAfter.Sub(leaf.NotBefore) < shortLived || servesAny(leaf, memberHosts) {
			continue
		}
		host, _, _ := net.SplitHostPort(c.From.String())
		who := cluster.ExpiringClient{Name: cmp.Or(leaf.Subject.CommonName, leaf.Subject.String()), Host: host}
		if leaf.NotAfter.After(latest[who]) {
			latest[who] = leaf.NotAfter
		}
	}
	all := []cluster.ExpiringClient{}
	for who, expires := range latest {
		if who.Expires = expires; expires.Sub(now) < expiryNotice {
			all = append(all, who)
		}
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
