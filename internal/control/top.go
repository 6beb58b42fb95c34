package control

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/top"
)

// programHeader marks a request as not a web page's: browsers let no script set a Sec- header.
const programHeader = "Sec-Quorate-Program"

func serveTop[T interface{ WithoutKeys() T }](n Agent, measure func(context.Context) T) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		load := measure(r.Context())
		if !maySeeKeys(r, n) {
			load = load.WithoutKeys()
		}
		w.Header().Set("Cache-Control", "no-store")
		answer(w, load, nil)
	}
}

// maySeeKeys requires the operator role. Without TLS everybody has it, except a web page whose own name
// was pointed at this agent. Its GET has no header that gives it away, so a foreign name needs programHeader.
func maySeeKeys(r *http.Request, n Agent) bool {
	c, _ := r.Context().Value(callerKey{}).(caller)
	return c.role.Includes(pki.Operator) && (r.TLS != nil || r.Header.Get(programHeader) != "" || !namesForeignHost(r, n))
}

// Top is the recent load on all members.
func (c *Client) Top(ctx context.Context) (top.View, error) {
	return call[top.View](ctx, c, http.MethodGet, "/v1/top", nil)
}

// LocalTop is the recent load on the agent's own member.
func (c *Client) LocalTop(ctx context.Context) (top.Local, error) {
	return call[top.Local](ctx, c, http.MethodGet, "/v1/top/local", nil)
}
