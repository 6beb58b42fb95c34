package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// A node's certificates are renewed early, so that an etcd whose agent is down keeps working for days.
const (
	nodeLife    = 7 * 24 * time.Hour
	renewBefore = 6 * 24 * time.Hour
	// RenewalLate is the time left on a node's certificate whose renewal is a day late.
	RenewalLate = 5 * 24 * time.Hour
	// lastResort is the time left at which a new CA key is used although a member may not trust it.
	lastResort = 24 * time.Hour
)

// Node is a member's two certificates. Each shares a file with its key, so that one rename replaces both.
type Node struct {
	Dir   string // the CA directory
	Out   string // where the certificates are kept
	Name  string
	Hosts []string // names and addresses
}

// NodeDir is where a node keeps its certificates.
func NodeDir(dataDir string) string { return filepath.Join(dataDir, "tls") }

// NodeFile holds the certificate and key with which a node serves clients and agents.
const NodeFile = "node.pem"

// Files are for etcd's client port and the agent's port.
func (n Node) Files() tlsfiles.Files { return n.files(mainCA) }

// PeerFiles are for etcd's peer port.
func (n Node) PeerFiles() tlsfiles.Files { return n.files(peerCA) }

func (n Node) files(ca string) tlsfiles.Files {
	pair := filepath.Join(n.Out, map[string]string{mainCA: NodeFile, peerCA: "peer.pem"}[ca])
	return tlsfiles.Files{Cert: pair, Key: pair, CA: filepath.Join(n.Dir, ca+".crt"), ClientCertAuth: true}
}

// Renew issues each certificate that is missing, is a day old or lacks a host, and returns the
// files that it wrote. When a CA's key has changed, it keeps the present certificate until mayMove
// agrees or its last day begins; trusted says whether the CA file still trusts that certificate.
func (n Node) Renew(now time.Time, mayMove func(trusted bool) bool) (written []string, err error) {
	for _, ca := range []string{mainCA, peerCA} {
		a, loadErr := load(n.Dir, ca)
		if loadErr != nil {
			err = errors.Join(err, loadErr)
			continue
		}
		path := n.files(ca).Cert
		if pair, err := tls.LoadX509KeyPair(path, path); err == nil && n.keeps(pair.Leaf, a, now, mayMove) {
			continue
		}
		if issueErr := n.issue(a, path, now); issueErr != nil {
			err = errors.Join(err, issueErr)
		} else {
			written = append(written, path)
		}
	}
	return written, err
}

func (n Node) keeps(c *x509.Certificate, a authority, now time.Time, mayMove func(trusted bool) bool) bool {
	if a.signed(c) {
		return n.fits(c, now)
	}
	return !now.Before(c.NotBefore) && c.NotAfter.Sub(now) > lastResort && !mayMove(trusts(a.bundle, c))
}

func (n Node) fits(c *x509.Certificate, now time.Time) bool {
	lacks := func(host string) bool {
		if ip := net.ParseIP(host); ip != nil {
			return !slices.ContainsFunc(c.IPAddresses, ip.Equal)
		}
		return !slices.Contains(c.DNSNames, host)
	}
	return !now.Before(c.NotBefore) && c.NotAfter.Sub(now) > renewBefore && c.Subject.CommonName == n.Name && !slices.ContainsFunc(n.Hosts, lacks)
}

func (n Node) issue(a authority, path string, now time.Time) error {
	c := &x509.Certificate{Subject: Member.subject(n.Name), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for _, host := range slices.Compact(slices.Sorted(slices.Values(n.Hosts))) {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	cert, key, err := a.sign(c, now, nodeLife)
	if err != nil {
		return err
	}
	if err := durable.MkdirAll(n.Out, 0o700); err != nil {
		return err
	}
	if err := durable.WriteFile(path, append(cert, key...), 0o600); err != nil {
		return err
	}
	return errors.Join(durable.SameOwner(n.Out), durable.SameOwner(path))
}
