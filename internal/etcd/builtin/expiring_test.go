package builtin

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/split"
)

func TestExpiringClients(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	client := func(name, from string, left, life time.Duration) split.Client {
		return split.Client{Host: from,
			Cert: &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: now.Add(left), NotBefore: now.Add(left - life)}}
	}
	naming := func(host string, use x509.ExtKeyUsage) split.Client {
		c := client("node", host, day, 7*day)
		c.Cert.IPAddresses, c.Cert.ExtKeyUsage = []net.IP{net.ParseIP(host)}, []x509.ExtKeyUsage{use}
		return c
	}
	due, renewed := client("api", "10.0.0.9", 13*day, 365*day), client("api", "10.0.0.9", 365*day, 365*day)
	nameless := client("", "10.0.0.9", day, 365*day)
	nameless.Cert.Subject.Organization = []string{"apisix"}
	marked := func(units ...string) split.Client {
		c := client("own", "10.0.0.9", 6*day, 7*day)
		c.Cert.Subject.OrganizationalUnit = units
		return c
	}
	gone := client("cron", "10.0.0.7", 2*day, 365*day)
	gone.Closed = now
	show := func(all []cluster.ExpiringClient) string {
		var got []string
		for _, c := range all {
			got = append(got, fmt.Sprint(c.Name, " ", c.Host, " ", int(c.Expires.Sub(now)/day)))
		}
		return strings.Join(got, ", ")
	}
	for want, clients := range map[string][]split.Client{
		"":                                 {marked("quorate:member")},
		"web 10.0.0.8 100":                 {due, renewed, client("web", "10.0.0.8", 100*day, 365*day)},
		"cron 10.0.0.7 2, api 10.0.0.9 13": {due, gone, client("web", "10.0.0.8", 100*day, 365*day)},
	} {
		if got := show(earliest(clients, nil, now)); got != want {
			t.Errorf("the earliest: got %q, want %q", got, want)
		}
	}
	for name, row := range map[string]struct {
		clients []split.Client
		want    string
	}{
		"fifteen days left":             {[]split.Client{client("api", "10.0.0.9", 15*day, 365*day)}, ""},
		"two connections":               {[]split.Client{due, due}, "api 10.0.0.9 13"},
		"expired while connected":       {[]split.Client{due, client("old", "10.0.0.9", -day, 90*day)}, "old 10.0.0.9 -1, api 10.0.0.9 13"},
		"a newer connection is renewed": {[]split.Client{due, renewed, due}, ""},
		"renewed on another host only":  {[]split.Client{due, client("api", "10.0.0.8", 365*day, 365*day)}, "api 10.0.0.9 13"},
		"valid for a day":               {[]split.Client{client("mesh", "10.0.0.9", time.Hour, day)}, ""},
		"no common name":                {[]split.Client{nameless}, "O=apisix 10.0.0.9 1"},
		"a member's":                    {[]split.Client{naming("10.0.0.1", x509.ExtKeyUsageServerAuth)}, ""},
		"a client's on a member's host": {[]split.Client{naming("10.0.0.1", x509.ExtKeyUsageClientAuth)}, "node 10.0.0.1 1"},
		"disconnected":                  {[]split.Client{gone}, ""},
		"a node's that has not joined":  {[]split.Client{marked("quorate:member")}, ""},
		"a command's":                   {[]split.Client{marked("quorate command", "quorate:operator")}, ""},
		"an operator's for a week":      {[]split.Client{marked("quorate:operator")}, "own 10.0.0.9 6"},
		"another server's":              {[]split.Client{naming("10.0.0.9", x509.ExtKeyUsageServerAuth)}, "node 10.0.0.9 1"},
	} {
		if got := show(expiring(row.clients, []string{"10.0.0.1"}, now)); got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}
