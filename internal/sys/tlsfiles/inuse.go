package tlsfiles

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"time"
)

// Cert is a certificate by which others trust this node.
type Cert struct {
	Key  string // the setting that names its file
	File string
	Name string // its subject's common name
	CA   bool   // it has signed the others, and those of other nodes
	// Begins and Ends bound the time in which it counts.
	Begins, Ends time.Time
}

// InUse is what the files hold now: our certificate, its intermediates, and the authority that
// has signed them. Keys begin with prefix, as in Validate.
func (f Files) InUse(prefix string) ([]Cert, error) {
	if f.Cert == "" {
		return nil, nil
	}
	chain, err := readCerts(f.Cert)
	if err != nil {
		return nil, err
	}
	var all []Cert
	for _, cert := range chain { // one that is soon to be renewed must not hide another that nobody renews
		all = append(all, inUse(prefix+"cert-file", f.Cert, cert))
	}
	if f.CA == "" {
		return all, nil
	}
	bundle, err := readCerts(f.CA)
	if err != nil {
		return nil, err
	}
	ca := inUse(prefix+"trusted-ca-file", f.CA, signer(chain, bundle))
	ca.CA = true
	return append(all, ca), nil
}

// signer is the authority of a bundle that the chain hangs from. While one takes another's
// place a bundle has both, and the old one may end: the last to end counts, of those that
// have signed.
func signer(chain, bundle []*x509.Certificate) *x509.Certificate {
	var last, signed *x509.Certificate
	for _, ca := range bundle {
		if last == nil || ca.NotAfter.After(last.NotAfter) {
			last = ca
		}
		for _, cert := range chain {
			if cert.CheckSignatureFrom(ca) == nil && (signed == nil || outlasts(ca, signed)) {
				signed = ca
			}
		}
	}
	return cmp.Or(signed, last)
}

// outlasts prefers a CA that is valid already, and then the one that expires last.
func outlasts(a, b *x509.Certificate) bool {
	now := time.Now()
	if early := now.Before(a.NotBefore); early != now.Before(b.NotBefore) {
		return !early
	}
	return a.NotAfter.After(b.NotAfter)
}

func inUse(key, file string, c *x509.Certificate) Cert {
	return Cert{Key: key, File: file, Name: c.Subject.CommonName, Begins: c.NotBefore, Ends: c.NotAfter}
}

// notice is how long before its end a person is told of a certificate that lives for long.
// An authority takes longer: all nodes have to trust its successor before any shows a
// certificate of that, and then clients elsewhere.
const (
	notice   = 14 * 24 * time.Hour
	noticeCA = 60 * 24 * time.Hour
)

// Overdue says that somebody has to renew the certificate: whatever does so by itself has
// done it by then. Certbot and cert-manager do with a third of its life left, kubelet with a
// tenth, and Vault's agent, the last, with a twelfth.
func (c Cert) Overdue(now time.Time) bool {
	most := notice
	if c.CA {
		most = noticeCA
	}
	return c.Ends.Sub(now) < min(most, c.Ends.Sub(c.Begins)/15)
}

func readCerts(path string) ([]*x509.Certificate, error) {
	pem, err := read(path)
	if err != nil {
		return nil, err
	}
	certs, err := certificates(pem)
	if err != nil {
		return nil, fmt.Errorf("parsing %s: %w", path, err)
	}
	return certs, nil
}
