package control

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/internal/cluster"
)

// ClaimRequest names the members that the operator would declare lost (POST /v1/recover/claim).
type ClaimRequest struct {
	Lost []string `json:"lost,omitempty"`
	// Takeover is the epoch that a takeover would end, or 0 for a recovery in the cluster's store.
	Takeover cluster.Epoch `json:"takeover,omitempty"`
}

// ClaimAnswer is empty if the epoch shows no sign of life.
type ClaimAnswer struct {
	Veto *cluster.ClaimEntry `json:"veto,omitempty"`
	// LogGrows says that the epoch's Raft log is still being uploaded.
	LogGrows bool `json:"log_grows,omitempty"`
	// Unasked is why the members could not be asked through the other of two stores.
	Unasked string `json:"unasked,omitempty"`
}

// AcknowledgeRequest accepts the loss of the writes that status reports (POST /v1/acknowledge).
type AcknowledgeRequest struct {
	By string `json:"by,omitempty"`
}

// AcknowledgeAnswer lists the losses that were closed.
type AcknowledgeAnswer struct {
	Losses []cluster.Loss `json:"losses"`
}

// Claim asks whether the members object to a recovery.
func (c *Client) Claim(ctx context.Context, q ClaimRequest) (ClaimAnswer, error) {
	return call[ClaimAnswer](ctx, c, http.MethodPost, "/v1/recover/claim", q)
}

// Acknowledge closes the reported losses.
func (c *Client) Acknowledge(ctx context.Context, q AcknowledgeRequest) (AcknowledgeAnswer, error) {
	return call[AcknowledgeAnswer](ctx, c, http.MethodPost, "/v1/acknowledge", q)
}
