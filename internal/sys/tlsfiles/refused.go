package tlsfiles

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Refused says why others refuse our certificate: it is not for the host by which they reach
// us, or those who know the authority do not take it for what we show it for. When it counts
// is another matter, and that a file cannot be read is Validate's.
func (f Files) Refused(host string) error {
	if f.Cert == "" || host == "" {
		return nil
	}
	chain, err := readCerts(f.Cert)
	if err != nil {
		return nil
	}
	if err := chain[0].VerifyHostname(host); err != nil {
		return fmt.Errorf("%s is not valid for this node's advertised host %s; %w", f.Cert, host, err)
	}
	var bundle []*x509.Certificate
	if f.CA != "" {
		if bundle, err = readCerts(f.CA); err != nil {
			return nil
		}
	}
	if err := verify(chain, bundle, x509.ExtKeyUsageServerAuth); err != nil {
		return fmt.Errorf("%s is not valid as a server certificate, which other nodes need to connect to this one: %w", f.Cert, err)
	}
	if !f.ClientCertAuth {
		return nil
	}
	if err := verify(chain, bundle, x509.ExtKeyUsageClientAuth); err != nil {
		return fmt.Errorf("%s is not valid as a client certificate, which this node needs to connect to others: %w", f.Cert, err)
	}
	return nil
}

// verify is what crypto/tls does, and so etcd, at a moment at which the whole chain counts:
// now, or when the last of it began. Without a bundle the system's authorities are asked.
func verify(chain, bundle []*x509.Certificate, use x509.ExtKeyUsage) error {
	o := x509.VerifyOptions{Intermediates: pool(chain[1:]), KeyUsages: []x509.ExtKeyUsage{use}}
	if len(bundle) > 0 {
		o.Roots = pool(bundle)
	}
	moments := []time.Time{time.Now()}
	for _, c := range slices.Concat(chain, bundle) {
		moments = append(moments, c.NotBefore)
	}
	var why error
	for _, o.CurrentTime = range moments {
		_, err := chain[0].Verify(o)
		var invalid x509.CertificateInvalidError
		switch {
		case err == nil:
			return nil
		case why == nil && !(errors.As(err, &invalid) && invalid.Reason == x509.Expired):
			why = err
		}
	}
	return why
}

func pool(certs []*x509.Certificate) *x509.CertPool {
	p := x509.NewCertPool()
	for _, c := range certs {
		p.AddCert(c)
	}
	return p
}
