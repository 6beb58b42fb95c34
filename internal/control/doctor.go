package control

import (
	"context"
	"encoding/json"
	"net/http"
)

// Examiner is an Agent that serves `quorate doctor --agent`.
type Examiner interface {
	// Doctor returns the JSON output of `quorate doctor`, run with the agent's settings, user and environment.
	Doctor(context.Context) (json.RawMessage, error)
}

func serveDoctor(mux *http.ServeMux, n Agent) {
	mux.HandleFunc("POST /v1/doctor", func(w http.ResponseWriter, r *http.Request) {
		e, ok := n.(Examiner)
		if !ok {
			fail(w, http.StatusNotFound, ErrNoRoute)
			return
		}
		if err := decode(w, r, new(struct{})); err != nil {
			fail(w, unreadable(err), err)
			return
		}
		checks, err := e.Doctor(r.Context())
		answer(w, checks, err)
	})
}

// Doctor has the agent check its machine.
func (c *Client) Doctor(ctx context.Context) (json.RawMessage, error) {
	return call[json.RawMessage](ctx, c, http.MethodPost, "/v1/doctor", nil)
}
