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

// Releaser is the part of an Agent that releases named snapshots.
type Releaser interface {
	// ReleaseBackup returns the snapshot that had the name. ErrRefused: none has it.
	ReleaseBackup(context.Context, ReleaseRequest) (cluster.Backup, error)
}

// ReleaseBackup releases a named snapshot.
func (c *Client) ReleaseBackup(ctx context.Context, q ReleaseRequest) (cluster.Backup, error) {
	return call[cluster.Backup](ctx, c, http.MethodPost, "/v1/backup/release", q)
}
