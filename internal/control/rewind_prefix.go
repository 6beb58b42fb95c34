package control

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/putback"
)

// PrefixQuery asks what putting one prefix back would do (POST /v1/rewind/prefix/preview). It
// changes nothing.
type PrefixQuery struct {
	At      string `json:"at"` // as for `quorate restore --at`
	Prefix  []byte `json:"prefix_base64"`
	Into    []byte `json:"into_base64,omitempty"`
	KeepNew bool   `json:"keep_new,omitempty"`
	// OnlyMissing leaves every live key as it is.
	OnlyMissing bool `json:"only_missing,omitempty"`
	// AllowOldKey also writes Kubernetes objects whose encryption key no live object has.
	AllowOldKey bool `json:"allow_old_key,omitempty"`
	// DryRun says that no PrefixRequest follows, so the agent keeps no plan.
	DryRun bool `json:"dry_run,omitempty"`
	// Names is how many of the keys to write the client wants named, if more than 1,000.
	Names int `json:"names,omitempty"`
}

// PrefixPreview compares a prefix at the target with the live one. It names the keys that are
// overwritten, deleted or skipped, and holds no values.
type PrefixPreview struct {
	ID     string        `json:"id,omitempty"` // of the plan that the agent keeps
	Target cluster.Point `json:"target"`
	putback.Preview
	// OnlyMissing repeats the query's. Without it, a command of 0.5.0 refuses --only-missing.
	OnlyMissing bool     `json:"only_missing,omitempty"`
	Warnings    []string `json:"warnings,omitempty"`
	// NoSpace is why the writes do not fit in etcd's quota. The agent then keeps no plan.
	NoSpace string `json:"no_space,omitempty"`
}

// PrefixRequest carries out a preview (POST /v1/rewind/prefix), on the agent that made it. It
// works once.
type PrefixRequest struct {
	ID string `json:"id"`
	By string `json:"by,omitempty"`
}

// PrefixAnswer is what was written.
type PrefixAnswer struct {
	putback.Result
	Undo string `json:"undo"` // the command that reverses the writes
	// Failed is why the agent stopped before the end.
	Failed string `json:"failed,omitempty"`
}

// PreviewPrefix asks what putting a prefix back would do.
func (c *Client) PreviewPrefix(ctx context.Context, q PrefixQuery) (PrefixPreview, error) {
	return call[PrefixPreview](ctx, c, http.MethodPost, "/v1/rewind/prefix/preview", q)
}

// RewindPrefix carries out a preview and waits for its end.
func (c *Client) RewindPrefix(ctx context.Context, q PrefixRequest) (PrefixAnswer, error) {
	return call[PrefixAnswer](ctx, c, http.MethodPost, "/v1/rewind/prefix", q)
}
