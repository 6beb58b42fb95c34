package control

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// SecurePort is a listener with the settings that admit its TLS clients.
type SecurePort struct {
	net.Listener
	TLS *tls.Config
	// Viewers, if set, admits further clients. They are viewers at most, whatever their certificates say.
	Viewers *tls.Config
}

// viewersCAKey marks the context of a request that only SecurePort.Viewers admits.
type viewersCAKey struct{}

// WhileTrusted serves a request on a SecurePort only if its certificate would still pass a
// handshake. A connection can outlive its certificate and its CA.
//
// Agents keep their connections for weeks, and have usually renewed their certificates meanwhile.
// A redirect to the same URL makes them repeat the request on a new connection.
// Another program's order gets 403, because a script could take a redirect for success.
func WhileTrusted(ln net.Listener, next http.Handler) http.Handler {
	port, secure := ln.(SecurePort)
	if !secure {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var err error
		if r.TLS != nil { // --tls-convert also serves plain text
			err = tlsfiles.Recheck(port.TLS, *r.TLS)
		}
		if err != nil && port.Viewers != nil && tlsfiles.Recheck(port.Viewers, *r.TLS) == nil {
			r, err = r.WithContext(context.WithValue(r.Context(), viewersCAKey{}, true)), nil
		}
		if err == nil {
			next.ServeHTTP(w, r)
			return
		}
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyLimit))
		_, _ = readBody(w, r) // unread data would reset the connection before the response arrives
		w.Header().Set("Connection", "close")
		code := http.StatusForbidden
		if r.Method == http.MethodGet || r.Header.Get(programHeader) != "" || r.URL.Path == reportPath {
			code = http.StatusTemporaryRedirect
			w.Header().Set("Location", "/"+strings.TrimLeft(r.URL.RequestURI(), "/"))
		}
		fail(&prompt{ResponseWriter: w}, code, fmt.Errorf("%w: this connection's certificate is no longer trusted (%w); connect again with a current one", ErrDenied, err))
	})
}
