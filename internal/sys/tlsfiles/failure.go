package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"
)

// plainAsker is how Go's own server answers who does not speak TLS to it.
const plainAsker = "HTTP request to an HTTPS server"

// Plain is the Failure of a call to a server without TLS.
const Plain = "it does not use TLS"

// Failure is why TLS has ended a client's call, in words that stay the same while the
// reason does; empty: it is not to blame, as far as the error tells.
func Failure(err error) string {
	var untrusted *tls.CertificateVerificationError
	var invalid x509.CertificateInvalidError
	var refused *net.OpError
	switch {
	case err == nil:
		return ""
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired: // its own text tells the time of now
		c := invalid.Cert
		if c.IsCA && time.Now().After(c.NotAfter) {
			return fmt.Sprintf("the CA %q expired on %s; %s", c.Subject.CommonName, day(c.NotAfter), AfterCAExpiry)
		}
		return fmt.Sprintf("certificate %q is valid from %s to %s", c.Subject.CommonName, day(c.NotBefore), day(c.NotAfter))
	case errors.As(err, &untrusted):
		return untrusted.Err.Error()
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return Plain
	case errors.As(err, &refused) && refused.Op == "remote error":
		return "it rejected this node's certificate: " + refused.Err.Error()
	case strings.Contains(err.Error(), plainAsker):
		return "it uses TLS, but this node does not"
	}
	return ""
}

func day(t time.Time) string { return t.UTC().Format(time.RFC3339) }
