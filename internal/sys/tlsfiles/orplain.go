package tlsfiles

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"syscall"

	"github.com/quorate/quorate/internal/sys/slice"
)

// NoTLS reports that a handshake has failed as it does at a server without TLS, which answers
// in plain text or hangs up. A certificate that either side refuses is another matter.
func NoTLS(handshake error) bool {
	return errors.As(handshake, new(tls.RecordHeaderError)) || errors.Is(handshake, io.EOF) || errors.Is(handshake, syscall.ECONNRESET)
}

// OrPlain makes a client use TLS with each server that has it, and plain text with the others.
// A URL's scheme then makes no difference. Its transport must have both dial functions.
func OrPlain(c *http.Client) *http.Client {
	t := c.Transport.(*http.Transport)
	secure, plain := t.DialTLSContext, t.DialContext
	either := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := secure(ctx, network, addr)
		if NoTLS(err) {
			return plain(ctx, network, addr)
		}
		return conn, err
	}
	t.DialContext, t.DialTLSContext = either, either
	return c
}

// Chain returns our certificate and its intermediates, in DER.
func (f Files) Chain() ([][]byte, error) {
	certs, err := readCerts(f.Cert)
	return slice.Map(certs, func(c *x509.Certificate) []byte { return c.Raw }), err
}

// Accepts checks another node's Chain as a handshake with that host would, for each use.
// It returns the certificate.
func (f Files) Accepts(chain [][]byte, host string, uses ...x509.ExtKeyUsage) (*x509.Certificate, error) {
	if len(chain) == 0 {
		return nil, errors.New("its certificate is unreadable")
	}
	certs := make([]*x509.Certificate, len(chain))
	for i, der := range chain {
		var err error
		if certs[i], err = x509.ParseCertificate(der); err != nil {
			return nil, err
		}
	}
	o := x509.VerifyOptions{DNSName: host, Intermediates: pool(certs[1:])}
	if f.CA != "" {
		bundle, err := readCerts(f.CA)
		if err != nil {
			return nil, err
		}
		o.Roots = pool(bundle)
	}
	for _, use := range uses {
		o.KeyUsages = []x509.ExtKeyUsage{use}
		if _, err := certs[0].Verify(o); err != nil {
			return nil, err
		}
	}
	return certs[0], nil
}
