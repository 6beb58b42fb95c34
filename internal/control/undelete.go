package control

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/internal/kubedata"
)

// UndeleteQuery asks what was deleted in Kubernetes, or what bringing objects back would write
// (POST /v1/undelete/preview). With Rewind, it goes to /v1/rewind/objects/preview. It changes nothing.
type UndeleteQuery struct {
	kubedata.Query
	// DryRun says that no request follows, so the agent keeps no plan.
	DryRun bool `json:"dry_run,omitempty"`
}

// UndeletePreview answers an UndeleteQuery.
type UndeletePreview struct {
	ID string `json:"id,omitempty"` // of the plan that the agent keeps
	kubedata.Preview
}

// UndeleteAnswer is what was written (POST /v1/undelete).
type UndeleteAnswer struct {
	kubedata.Result
	Undo string `json:"undo,omitempty"` // the command that reverses a rewind of objects
	// Failed is why the agent stopped before the end.
	Failed string `json:"failed,omitempty"`
}

// PreviewUndelete lists deletions, or asks what undoing some would write.
func (c *Client) PreviewUndelete(ctx context.Context, q UndeleteQuery) (UndeletePreview, error) {
	path := "/v1/undelete/preview"
	if q.Rewind { // an agent that does not know the field must not undelete those names
		path = "/v1/rewind/objects/preview"
	}
	return call[UndeletePreview](ctx, c, http.MethodPost, path, q)
}

// Undelete carries out a preview and waits for its end.
func (c *Client) Undelete(ctx context.Context, q PrefixRequest) (UndeleteAnswer, error) {
	return call[UndeleteAnswer](ctx, c, http.MethodPost, "/v1/undelete", q)
}
