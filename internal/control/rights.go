package control

import (
	"context"
	"crypto/subtle"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/quorate/quorate/internal/sys/pki"
)

// Warden is an Agent that tells its callers apart. Without one, every caller has all rights.
type Warden interface {
	// RoleOf returns the role of a verified certificate, given with its intermediates.
	RoleOf(chain []*x509.Certificate) pki.Role
	// Ordered records an order that was accepted. It does not block.
	Ordered(Order)
}

// Guarded is an Agent that tells callers without a certificate apart.
type Guarded interface {
	// Secrets returns the key token, which only the agent's user and root can read, and the secret of
	// the cluster's agents. Without a token, those callers have all rights.
	Secrets() (keyToken string, agents *Secret)
}

const keyTokenHeader = "Quorate-Key-Token"

var errNoKeyToken = errors.New("permission denied: without a certificate, this agent serves other machines only its status and metrics; " +
	"run the command on its machine, as root or as its user, without --agent; set QUORATE_DATA_DIR if the agent has --data-dir")

var errOnlyViews = errors.New("permission denied: with --backup-only, a certificate from --keys only reads status and metrics; " +
	"run the command on the agent's machine, as root or as its user, without --agent")

// caller is who sent a request.
type caller struct {
	role       pki.Role
	name, from string // the certificate's common name, and the remote address
	warden     Warden // nil: none
}

type callerKey struct{}

// authorize serves a request if its caller's role allows the route.
func authorize(mux *http.ServeMux, all map[string]route, n Agent) http.Handler {
	warden, _ := n.(Warden)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := caller{warden: warden}
		c.from, _, _ = net.SplitHostPort(r.RemoteAddr)
		certified := warden != nil && r.TLS != nil && len(r.TLS.PeerCertificates) > 0
		if certified {
			c.role, c.name = warden.RoleOf(r.TLS.PeerCertificates), r.TLS.PeerCertificates[0].Subject.CommonName
		} else {
			c.role = roleWithoutCertificate(w, r, n)
		}
		onlyViews := r.Context().Value(viewersCAKey{}) != nil
		if onlyViews && c.role.Includes(pki.Viewer) {
			c.role = pki.Viewer
		}
		_, route := mux.Handler(r)
		switch need := all[route].role; {
		case need == "":
			fail(w, http.StatusForbidden, errors.New("no role may use this route"))
		case !c.role.Includes(need) && !certified:
			fail(w, http.StatusForbidden, errNoKeyToken)
		case !c.role.Includes(need) && onlyViews && c.role == pki.Viewer:
			fail(w, http.StatusForbidden, errOnlyViews)
		case !c.role.Includes(need):
			fail(w, http.StatusForbidden, fmt.Errorf("permission denied: certificate %q has the role %s, and this request needs the role %s; "+
				"pass the cluster's --keys, or a certificate with that role from `quorate tls issue`; with your own CA, add its common name to the agents' --operators", c.name, c.role, need))
		case r.Method == http.MethodPost && fromForeignPage(r, n):
			fail(w, http.StatusForbidden, fmt.Errorf("browser requests for the host %q are not allowed: it is not this node's", r.Host))
		case r.Method == http.MethodPost && route != "/" && refusedOrder(w, r, n):
		default:
			mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, c)))
		}
	})
}

// roleWithoutCertificate is for a port that requires none.
func roleWithoutCertificate(w http.ResponseWriter, r *http.Request, n Agent) pki.Role {
	guarded, is := n.(Guarded)
	if !is {
		return pki.Member
	}
	switch token, agents := guarded.Secrets(); {
	case agents.admits(w, r), token == "":
		return pki.Member
	case subtle.ConstantTimeCompare([]byte(token), []byte(r.Header.Get(keyTokenHeader))) == 1:
		return pki.Operator
	}
	return pki.Viewer
}

// fromForeignPage detects DNS rebinding: a page whose own name now resolves to this agent passes
// the cross-origin check. Programs send neither header, and may use any name.
func fromForeignPage(r *http.Request, n Agent) bool {
	if r.Header.Get("Origin") == "" && r.Header.Get("Sec-Fetch-Site") == "" {
		return false
	}
	return namesForeignHost(r, n)
}

func namesForeignHost(r *http.Request, n Agent) bool {
	host := (&url.URL{Host: r.Host}).Hostname()
	return net.ParseIP(host) == nil && host != "localhost" && !strings.EqualFold(host, n.Report().Host)
}
