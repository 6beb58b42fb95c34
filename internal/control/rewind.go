package control

import (
	"context"
	"net/http"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// RewindQuery asks what a rewind would do (POST /v1/rewind/preview). It changes nothing.
type RewindQuery struct {
	At       string `json:"at"`                  // as for `quorate restore --at`
	PassedOn bool   `json:"passed_on,omitempty"` // see BackupRequest
	// AllowOldAuth accepts a target with weaker authentication, or at which etcd rejects the agents' login.
	AllowOldAuth bool `json:"allow_lockout,omitempty"`
}

// RewindPreview is the result of a trial restore, beside the cluster's present state.
type RewindPreview struct {
	Epoch  cluster.Epoch `json:"epoch"` // the one that would end
	Seed   cluster.Seed  `json:"seed"`
	Now    KeySpace      `json:"now"`
	Target KeySpace      `json:"target"`
	// LockedOut is why etcd rejects the agents' login at the target.
	LockedOut string   `json:"locked_out,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
}

// KeySpace summarises the keys at one revision. It names none, because the agent API is
// outside etcd's authentication.
type KeySpace struct {
	Epoch    cluster.Epoch   `json:"epoch"`
	History  cluster.History `json:"history"`
	Revision int64           `json:"revision"`
	Keys     int64           `json:"keys"`
	At       time.Time       `json:"at"`
}

// RewindRequest orders a previewed rewind (POST /v1/rewind). It is refused once the epoch has
// changed, so a repeated request does nothing.
type RewindRequest struct {
	Epoch    cluster.Epoch `json:"epoch"`
	Seed     cluster.Seed  `json:"seed"`
	By       string        `json:"by,omitempty"`
	PassedOn bool          `json:"passed_on,omitempty"` // see BackupRequest
}

// RewindAnswer says that the new epoch's bootstrap record is written. The agents finish the
// switch on their own.
type RewindAnswer struct {
	Epoch  cluster.Epoch `json:"epoch"`
	Backup string        `json:"backup"` // key of the snapshot taken before the switch
	Undo   string        `json:"undo"`   // the --at that undoes this rewind
}

// PreviewRewind asks what a rewind would do.
func (c *Client) PreviewRewind(ctx context.Context, q RewindQuery) (RewindPreview, error) {
	return call[RewindPreview](ctx, c, http.MethodPost, "/v1/rewind/preview", q)
}

// Rewind orders a rewind and waits until it is decided.
func (c *Client) Rewind(ctx context.Context, q RewindRequest) (RewindAnswer, error) {
	return call[RewindAnswer](ctx, c, http.MethodPost, "/v1/rewind", q)
}

// PrepareRewind has the agent restore the record's seed beside its live data.
func (c *Client) PrepareRewind(ctx context.Context, next cluster.Charter) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, "/v1/rewind/prepare", next)
	return err
}
