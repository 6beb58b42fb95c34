package upkeep

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// Sources are what upkeep asks of the rest of the backups. All are safe for concurrent use.
type Sources struct {
	node.Vault
	Copy   *store.Store  // nil: none
	Deltas bool          // the Raft log is shipped
	Late   time.Duration // a store that lacks a write for so long lags

	Catalog  Catalog
	Stores   Stores
	Tests    Tests
	Contents Contents
	Losses   func() []cluster.Loss
	// Epoch is that of the next snapshot, and SnapshotsFail reports that this leader's last one has failed.
	Epoch         func(plan.Observation) cluster.Epoch
	SnapshotsFail func() bool
	// Withdraw takes what is about to be deleted out of status. done follows the deletion.
	Withdraw func(ctx context.Context, goes func(cluster.Backup) bool) (done func())
	// Shortened journals a shortening of the window. It may be nil.
	Shortened func(context.Context, cluster.Shortening) error
}

// Catalog is what is known of the snapshots in the first store.
type Catalog interface {
	AgreedRetention() plan.Retention
	Snapshots() ([]cluster.Backup, plan.Retention)
	NewestKnown() *cluster.Backup
	Relist(context.Context) ([]cluster.Backup, []backup.Problem, error)
	Forget(ctx context.Context, gone []cluster.Backup, failure error)
	// SetSettled says whether the list is of this leadership.
	SetSettled(bool)
	ShowVanished()
}

// Stores says how far each store is behind, and whether the second can be written to.
type Stores interface {
	StoreLags() bool
	LogLags() (first, second cluster.Lag)
	CopyUnready() error
	CopyHasAllChains() bool
}

// Tests is what restore tests have found.
type Tests interface {
	ProvenKey() string
	Tested(*node.Snapshot) retention.Tested
	IsRefusedForReserve() bool
}

// Contents says whether the store holds all that it once did.
type Contents interface {
	Compared() bool
	Lacks() string
}
