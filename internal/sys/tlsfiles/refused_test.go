package tlsfiles

import (
	"bytes"
	"crypto/x509"
	"strings"
	"testing"
	"time"
)

// TestRefusedHost: who is dialled by a host must have a certificate for it, and is told for
// what it has one.
func TestRefusedHost(t *testing.T) {
	ca := newCA(t, "ca")
	files := func(hosts ...string) Files { return ca.files(t, leaf{name: "10.0.0.1", hosts: hosts}) }
	for _, c := range []struct {
		host  string
		files Files
		want  string // how the error ends
	}{
		{"10.0.0.1", files("10.0.0.2", "10.0.0.1"), ""},
		{"a.example.org", files("a.example.org"), ""},
		{"a.example.org", files("*.example.org"), ""},
		{"fd00::1", files("fd00:0::1"), ""},
		{"10.0.0.1", Files{}, ""},
		{"10.0.0.1", Files{Cert: "/no/such"}, ""},
		{"", files("a"), ""},
		{"10.0.0.1", files("a.example.org", "10.0.0.2"), "is not valid for this node's advertised host 10.0.0.1; x509: certificate is valid for 10.0.0.2, not 10.0.0.1"},
		{"b.example.org", files("a.example.org", "10.0.0.2"), "is not valid for this node's advertised host b.example.org; x509: certificate is valid for a.example.org, not b.example.org"},
		{"10.0.0.1", ca.files(t, leaf{name: "s", names: []string{"10.0.0.1"}}), "any IP SANs"},
		{"10.0.0.1", files(), "use SANs instead"}, // a common name is none
	} {
		err := c.files.Refused(c.host)
		if (err == nil) != (c.want == "") || err != nil && !(strings.HasPrefix(err.Error(), c.files.Cert+" ") && strings.HasSuffix(err.Error(), c.want)) {
			t.Errorf("%q: %v, want %q", c.host, err, c.want)
		}
	}
}

// TestRefusedUse: a certificate that no handshake would take is told of, and none that one
// takes, whenever it counts.
func TestRefusedUse(t *testing.T) {
	const host, server, client = "10.0.0.1", "is not valid as a server certificate, ", "is not valid as a client certificate, "
	ca, other := newCA(t, "ca"), newCA(t, "other")
	of := func(ca *authority, change func(*leaf)) Files {
		l := leaf{name: "s", hosts: []string{host}}
		change(&l)
		return ca.files(t, l)
	}
	plain := func(*leaf) {}
	free := func(l *leaf) { l.free = true }
	with := func(f Files, ca string) Files { f.CA = ca; return f }
	own := of(ca, free)
	cut := of(ca.intermediate(t), free)
	chain := read1(t, cut.Cert)
	put(t, cut.Cert, chain[:bytes.LastIndex(chain, []byte("-----BEGIN "))])
	for say, c := range map[string]struct {
		files Files
		alone string // where no certificate is demanded
		both  string // where one is
	}{
		"for servers":               {of(ca, plain), "", client},
		"for clients":               {of(ca, func(l *leaf) { l.use = x509.ExtKeyUsageClientAuth }), server, server},
		"for all":                   {of(ca, free), "", ""},
		"over an intermediate":      {of(ca.intermediate(t), free), "", ""},
		"its intermediate lacks":    {cut, server, server},
		"it has ended":              {of(ca, func(l *leaf) { l.free, l.end = true, time.Now().Add(-time.Hour) }), "", ""},
		"ended, for servers":        {of(ca, func(l *leaf) { l.end = time.Now().Add(-time.Hour) }), "", client},
		"another authority":         {with(of(ca, free), other.path), server, server},
		"the system's authorities":  {with(of(ca, free), ""), server, server},
		"trusted by itself":         {with(own, own.Cert), "", ""},
		"an authority that is gone": {with(of(ca, free), "/no/such"), "", ""},
	} {
		for demanded, want := range map[bool]string{false: c.alone, true: c.both} {
			c.files.ClientCertAuth = demanded
			if err := c.files.Refused(host); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s, demanded %v: %v, want %q", say, demanded, err, want)
			}
		}
	}
}
