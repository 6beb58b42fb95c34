package control

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// TakeoverRequest is a RecoverRequest for the copy (POST /v1/takeover).
type TakeoverRequest struct {
	RecoverRequest
	// Epoch is the one that was previewed, and Number that of this takeover. A repeated request is refused.
	Epoch  cluster.Epoch `json:"epoch"`
	Number uint64        `json:"number"`
}

// TakeoverPreview is what the copy holds (POST /v1/takeover/preview).
type TakeoverPreview struct {
	Store string `json:"store"` // in their roles before the takeover
	Copy  string `json:"copy"`
	// StoreAnswers says that the store is not lost.
	StoreAnswers bool `json:"store_answers"`
	// Observation has the copy's ledger and newest backup.
	Observation plan.Observation `json:"observation"`
	// Pause is the maintenance pause that the takeover ends; nil: none.
	Pause *cluster.Lock `json:"pause,omitempty"`
	// Lost are the members that do not respond with their data.
	Lost    []string         `json:"lost"`
	Backups []cluster.Backup `json:"backups"` // newest first, not verified
}

// SwapRequest is an order to exchange the roles (POST /v1/stores/swap).
type SwapRequest struct {
	Number uint64 `json:"number"` // one more than Stores.Takeovers, so that a repeated request does not swap back
	By     string `json:"by,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// SwapAnswer names the stores in their new roles.
type SwapAnswer struct {
	Store     string `json:"store"`
	Copy      string `json:"copy"`
	Takeovers uint64 `json:"takeovers"`
}

// PreviewTakeover asks what the copy holds.
func (c *Client) PreviewTakeover(ctx context.Context) (TakeoverPreview, error) {
	return call[TakeoverPreview](ctx, c, http.MethodPost, "/v1/takeover/preview", struct{}{})
}

// TakeOver makes the copy the store, and authorizes a recovery there.
func (c *Client) TakeOver(ctx context.Context, q TakeoverRequest) (cluster.Verdict, error) {
	return call[cluster.Verdict](ctx, c, http.MethodPost, "/v1/takeover", q)
}

// SwapStores exchanges the roles of a running cluster's stores.
func (c *Client) SwapStores(ctx context.Context, q SwapRequest) (SwapAnswer, error) {
	return call[SwapAnswer](ctx, c, http.MethodPost, "/v1/stores/swap", q)
}
