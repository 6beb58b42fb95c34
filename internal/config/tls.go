package config

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// Files are the TLS files of the client port and the agent's port.
func (c Config) Files() tlsfiles.Files {
	if c.TLSDir != "" {
		return c.ownFiles().Files()
	}
	return c.ServerTLS.Files()
}

// PeerFiles are the TLS files of the peer port.
func (c Config) PeerFiles() tlsfiles.Files {
	if c.TLSDir != "" {
		return c.ownFiles().PeerFiles()
	}
	return c.PeerTLS.PeerFiles()
}

func (c Config) ownFiles() pki.Node {
	return pki.Node{Dir: c.TLSDir, Out: cmp.Or(c.certsIn, pki.NodeDir(c.DataDir)), Name: c.Name}
}

// OwnCerts are the certificates that a node with --tls-dir issues for itself. They name every
// local address, because etcd checks a peer's certificate against the address it connects from.
func (c Config) OwnCerts() pki.Node {
	n := c.ownFiles()
	n.Hosts = slices.Concat([]string{c.Host, "localhost", "::1"}, ownAddresses(), commaSeparated(c.TLSNames))
	return n
}

// WithCertsIn keeps the node's own certificates in dir instead of the data directory.
func (c Config) WithCertsIn(dir string) Config {
	c.certsIn = dir
	return c
}

// Policy gives the callers of the agent and of the built-in etcd their roles.
func (c Config) Policy() pki.Policy {
	// If the owner's etcd has its flags out of sight, it may reject certificates from its CA, so only the named ones may even read.
	p := pki.Policy{Dir: c.TLSDir, Operators: commaSeparated(c.Operators), NoViewers: c.BackupOnly && c.Found().PID == 0}
	if len(p.Operators) == 0 {
		p.Operators = commaSeparated(Words{"root", c.EtcdUser})
	}
	if pair, err := tlsfiles.LoadPair(c.AgentFiles().Cert, c.AgentFiles().Key); err == nil && pair.Leaf.Subject.CommonName != "" {
		p.Members = []string{pair.Leaf.Subject.CommonName}
	}
	return p
}

func commaSeparated(words Words) []string {
	return strings.FieldsFunc(strings.Join(words, ","), func(r rune) bool { return r == ',' })
}

func (c Config) checkTLS(p *problems) {
	*p = slices.Concat(*p, c.ServerTLS.Files().Validate(""), c.PeerTLS.PeerFiles().Validate("peer-"))
	checkServes(p, "", c.CertFile, c.TrustedCAFile)
	checkServes(p, "peer-", c.PeerCertFile, c.PeerTrustedCAFile)
	switch {
	case len(c.Operators) == 0:
	case c.TLSDir != "":
		p.say("operators", "cannot be combined with the CAs of keys or tls-dir: give each operator a certificate with `quorate tls issue --role operator`")
	case !c.AgentFiles().ClientCertAuth:
		p.say("operators", "needs client-cert-auth: operators are identified by their certificates")
	}
	switch {
	case !c.TLSConvert:
	case c.AgentFiles().Empty():
		p.say("tls-convert", "needs keys, or certificate files")
	case slices.ContainsFunc(c.EtcdFlags, func(f string) bool { return strings.Contains(f, "listen-client-http-urls") }):
		p.say("tls-convert", "cannot be combined with etcd's --listen-client-http-urls: etcd would not serve plain gRPC clients")
	}
	for _, name := range commaSeparated(c.TLSNames) {
		_, err := entry.Host(strings.TrimPrefix(name, "*."))
		p.add("tls-names", err)
	}
	switch {
	case c.TLSDir == "" && len(c.TLSNames) > 0:
		p.say("tls-names", "needs keys or tls-dir")
	case c.TLSDir == "":
	case c.hasCertFiles():
		p.say("tls-dir", "cannot be combined with certificate, key or trusted CA files")
	case !c.elsewhere:
		p.add("tls-dir", c.RenewalFailure(pki.Check(c.TLSDir)))
	}
}

// RenewalFailure marks a failure to issue this node's certificates as unavailability, if those
// that it has are still usable.
func (c Config) RenewalFailure(err error) error {
	if err == nil || len(c.Files().Validate(""))+len(c.PeerFiles().Validate("")) > 0 {
		return err
	}
	return input.Unavailable(err)
}
