package control

import (
	"context"
	"net/http"
	"net/url"
)

// Diagnostic is one redacted part of a node's bug report (GET /v1/diagnostics?part=NAME).
type Diagnostic struct {
	Content string `json:"content,omitempty"`
	// Missing is why the part, or some of it, could not be read.
	Missing string `json:"missing,omitempty"`
}

func serveDiagnostic(n Agent) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		answer(w, n.Diagnostic(r.Context(), r.URL.Query().Get("part")), nil)
	}
}

// Diagnostic returns one part of the node's bug report.
func (c *Client) Diagnostic(ctx context.Context, part string) (Diagnostic, error) {
	return call[Diagnostic](ctx, c, http.MethodGet, "/v1/diagnostics?part="+url.QueryEscape(part), nil)
}
