package control

import (
	"context"
	"encoding/json"
	"net/http"
)

// Doctor has the agent check its machine.
func (c *Client) Doctor(ctx context.Context) (json.RawMessage, error) {
	return call[json.RawMessage](ctx, c, http.MethodPost, "/v1/doctor", nil)
}
