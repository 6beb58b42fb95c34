// Package state is this node's copy of the ledger: bootstrap records, marks, locks, rolling
// restarts and the journal. It keeps them in the object store or, without one, in local files.
package state

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

// Book is where charters, marks, locks and verdicts are kept: the ledger in the
// store (Remote), or without a store this node's own files, filled by consent
// and by what other agents tell (Local).
type Book interface {
	// Run keeps the facts fresh until ctx ends.
	Run(ctx context.Context)
	// Facts are the last reading; it returns at once.
	Facts() plan.Ledger
	// Hear notes what another agent's report tells.
	Hear(cluster.Report)

	// RereadMembers reads an epoch's member list and recovery authorization now.
	RereadMembers(context.Context, cluster.Epoch) (cluster.Checkpoint, cluster.Verdict, error)
	WriteCharter(context.Context, cluster.Charter) error
	// RewriteCharter is for a ledger that has lost the charter that our data is of.
	RewriteCharter(context.Context, cluster.Charter) error
	Grant(cluster.Charter) error
	// MarkStarted fails if the mark there is another disk's.
	MarkStarted(context.Context, cluster.StartedMark) error
	MarkReady(context.Context, cluster.ReadyMark) error
	// WriteCheckpoint stores a member list that was derived from known. If the store holds another
	// one, it writes nothing and returns ErrListChanged, and Facts then has that list.
	WriteCheckpoint(_ context.Context, list, known cluster.Checkpoint) error
	// Journal is durable when it returns nil.
	Journal(context.Context, ledger.Entry) error
	// RecentJournal returns the newest n entries as stored, oldest first. With an error it may return some.
	RecentJournal(ctx context.Context, n int) ([]json.RawMessage, error)
	// NewestLock is what the store says, or what this node knows.
	NewestLock(context.Context) cluster.Lock
	Lock(ctx context.Context, holder, reason string, l cluster.Lock) (cluster.Lock, error)
	Unlock(context.Context, control.ResumeRequest) (cluster.Lock, error)
	WriteVerdict(context.Context, cluster.Verdict) error
	// LapseVerdict takes it back, unless another has been given since.
	LapseVerdict(ctx context.Context, old, lapsed cluster.Verdict) error
	// WriteRoll writes an entry; losing to another of its number is no failure.
	WriteRoll(context.Context, cluster.Roll) error

	// Reread forgets what was kept in the data directory, after that was emptied.
	Reread()
	// Trouble says how the store fails and since when.
	Trouble() (why string, since time.Time)
	LedgerTrouble() string
	// Access says whether this node can use the ledger.
	Access() cluster.LedgerAccess
}

// errAnotherWord means that a newer recovery authorization stands.
var errAnotherWord = errors.New("a newer recovery authorization exists")

// Lapse takes a word back, later than it was given by whatever clock.
func Lapse(ctx context.Context, n *node.Node, b Book, old cluster.Verdict) error {
	defer n.Spread()
	return b.LapseVerdict(ctx, old, cluster.Verdict{Epoch: old.Epoch, Reason: "a quorum lives", By: n.Name, At: After(old.At)})
}

// After is now, or just after t where the clock here is behind.
func After(t time.Time) time.Time {
	now := time.Now()
	if !now.After(t) {
		return t.Add(time.Millisecond)
	}
	return now
}
