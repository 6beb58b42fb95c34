package control

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/internal/cluster"
)

// RollRequest orders a roll, or ends the one that is under way (POST /v1/roll).
// The keeper carries it out; any agent passes it on.
type RollRequest struct {
	Kind   cluster.RollKind `json:"kind"`           // restart, or upgrade: a downgrade where To is older
	To     cluster.Version  `json:"to,omitzero"`    // zero: the newest that every member offers
	Plan   bool             `json:"plan,omitempty"` // only say what would be done
	Cancel bool             `json:"cancel,omitempty"`
	Force  bool             `json:"force,omitempty"` // cancel it, whoever has ordered it
	Reason string           `json:"reason,omitempty"`
	By     string           `json:"by,omitempty"`

	PassedOn bool `json:"passed_on,omitempty"` // as in BackupRequest
}

// RollAnswer is what a roll would do, or the entry that orders it.
type RollAnswer struct {
	Roll     cluster.Roll      `json:"roll,omitzero"` // the newest entry
	Kind     cluster.RollKind  `json:"kind,omitempty"`
	From     cluster.Version   `json:"from,omitzero"` // the oldest that a member runs
	To       cluster.Version   `json:"to,omitzero"`
	Hops     []cluster.Version `json:"hops,omitempty"`
	Members  []string          `json:"members,omitempty"`  // the leader last
	Backups  bool              `json:"backups,omitempty"`  // one is taken before each hop
	Problems []string          `json:"problems,omitempty"` // why it would be refused
}

// Nothing says that every member runs the wanted version already: no order is
// written for it.
func (a RollAnswer) Nothing() bool {
	return a.Kind != cluster.RollRestart && len(a.Hops) == 0 && len(a.Problems) == 0
}

// Roll orders, cancels or plans a roll.
func (c *Client) Roll(ctx context.Context, r RollRequest) (RollAnswer, error) {
	return call[RollAnswer](ctx, c, http.MethodPost, "/v1/roll", r)
}

// NewestRoll is the newest roll's newest entry; the zero Roll: there is none.
func (c *Client) NewestRoll(ctx context.Context) (cluster.Roll, error) {
	return call[cluster.Roll](ctx, c, http.MethodGet, "/v1/roll", nil)
}
