package control

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/internal/cluster"
)

// ReleaseRequest leaves a named snapshot to retention (POST /v1/backup/release).
type ReleaseRequest struct {
	Name string `json:"name"`
	By   string `json:"by,omitempty"`
}

// ReleaseBackup releases a named snapshot.
func (c *Client) ReleaseBackup(ctx context.Context, q ReleaseRequest) (cluster.Backup, error) {
	return call[cluster.Backup](ctx, c, http.MethodPost, "/v1/backup/release", q)
}
