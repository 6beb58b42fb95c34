package control

import (
	"context"
	"encoding/json"
	"net/http"
)

// Examiner is the part of an Agent that serves `quorate doctor --agent`.
type Examiner interface {
	// Doctor returns the JSON output of `quorate doctor`, run with the agent's settings, user and environment.
	Doctor(context.Context) (json.RawMessage, error)
}

// Doctor has the agent check its machine.
func (c *Client) Doctor(ctx context.Context) (json.RawMessage, error) {
	return call[json.RawMessage](ctx, c, http.MethodPost, "/v1/doctor", nil)
}
