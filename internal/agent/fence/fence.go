// Package fence keeps two epochs from serving at once. It posts this node's claims on the current
// epoch, vetoes the claims of others while the epoch lives, and stops etcd when a later epoch
// exists. It works beside the agent's loop, which a slow step can hold up for many seconds.
package fence

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

// Parts are what a Fence reads, and whom it tells.
type Parts struct {
	Book interface{ Facts() plan.Ledger }
	// Store and Reader are nil if there is no store.
	Store *ledger.Ledger
	// StoreAnswered hears the result of each read of the claims, the only request of an idle agent. It may be nil.
	StoreAnswered func(error)
	Reader        interface {
		// ReadSoon makes the book look for the newest bootstrap record.
		ReadSoon()
		// RereadVerdict makes the leader's agent look for a recovery authorization to expire.
		RereadVerdict()
	}
	// ConfirmQuorum reports that the local etcd has shown a quorum since the call began. It may
	// keep trying until the context ends.
	ConfirmQuorum func(context.Context) bool

	// Set by NewBoth, if there is a copy.
	takeovers func() uint64
	isCopy    bool
	conflicts func() bool
	first     *Fence // the one in the store, for the one in the copy
}

// Etcd is a running etcd that this agent may stop. Stop kills it when the context ends.
type Etcd interface{ Stop(context.Context) error }

// Fence is this node's part in ending an epoch. It is safe for concurrent use.
type Fence struct {
	*node.Node
	Parts
	kick      chan struct{}
	answering atomic.Bool
	saving    sync.Mutex // orders the writes of stateFile
	asking    node.Turn  // one operator's question at a time

	mu       sync.Mutex // guards what follows
	claims   claims
	question *question // nil: no operator is waiting
	running  running
	told     told
	sight    plan.Sight
	owner    node.Owner
	saved    memory
}

const stateFile, copyStateFile = "fence.json", "fence-copy.json"

func (f *Fence) fileName() string {
	if f.isCopy {
		return copyStateFile
	}
	return stateFile
}

// StateFiles are the JSON files that a Fence keeps in the data directory.
var StateFiles = []string{stateFile, copyStateFile}

// memory is what must outlive the agent: a restart must not undo a veto or revive an old epoch.
type memory struct {
	node.Owner
	Veto  cluster.ClaimEntry `json:"veto,omitzero"`
	Voids time.Time          `json:"voids,omitzero"`
	// Departed names the store in which the veto answered a departure.
	Departed  string            `json:"departed,omitempty"`
	Stranger  bool              `json:"stranger,omitempty"`
	Successor cluster.Successor `json:"successor,omitzero"`
	Refuted   string            `json:"refuted,omitempty"`
}

// New reads what earlier agents knew. It writes nothing.
func New(n *node.Node, p Parts) *Fence {
	f := &Fence{Node: n, Parts: p, kick: make(chan struct{}, 1)}
	n.Recall(f.fileName(), &f.saved, "could not read the local record of vetoes and later epochs")
	f.claims.facts, f.sight.Stranger, f.owner = plan.Fence{Veto: f.saved.Veto, Voids: f.saved.Voids}, f.saved.Stranger, f.saved.Owner
	f.claims.facts.Departed = f.Store != nil && f.saved.Departed == f.Store.String()
	f.told = told{successor: f.saved.Successor, believed: true, refuted: f.saved.Refuted}
	return f
}

// Facts are the claims on the current epoch, and what plan.Observation says of a later one.
type Facts struct {
	Claims    plan.Fence
	Sight     plan.Sight
	Successor cluster.Successor
	ToldOver  string
	// CopyClaims are those in the second store, and CopyUnwritable is why this node's is not there.
	CopyClaims     plan.Fence
	CopyUnwritable string
}

// Observe returns the claims and any later epoch. It needs the disk, the process, the ledger and the reports.
func (f *Fence) Observe(o plan.Observation) Facts {
	defer f.save()
	f.mu.Lock()
	defer f.mu.Unlock()
	another := f.owner.Becomes(plan.OwnCharter(o))
	if another {
		f.sight.Stranger = false
	}
	var reached bool
	if f.sight, reached = f.sight.After(o); reached || another {
		f.claims.facts.Veto, f.claims.facts.Voids, f.claims.facts.Departed = cluster.ClaimEntry{}, time.Time{}, false
	}
	if reached {
		f.claims.reached = time.Now()
	}
	f.claims.facts.Asked = f.claims.facts.Asked && !f.sight.LostAt.IsZero()
	facts := Facts{Claims: f.claims.facts.Remembered(), Sight: f.sight}
	// An order to start without the store still waits for the claim in the copy.
	standsIn := f.isCopy && f.claims.intent.Departing && o.Ledger.Charter.Unknown() && f.claims.epoch == o.Disk.Epoch()
	if f.claims.epoch == o.Ledger.Charter.Value().Epoch || standsIn {
		facts.Claims = f.claims.facts
	}
	facts.Successor, facts.ToldOver = f.observeTold(o.Disk, o.Process.Running)
	return facts
}

// Watch takes a round's observation, after it was published, and the etcd that it describes.
// proc is nil unless one runs that this agent may stop.
func (f *Fence) Watch(o plan.Observation, proc Etcd) {
	epoch, intent := plan.WatchedEpoch(o), plan.IntentOf(o)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running = running{proc: proc, stamp: o.Disk.Stamp, superseded: !f.isCopy && plan.Superseded(o), stopping: f.running.stopping && proc == f.running.proc}
	f.stopIfSuperseded()
	if f.question == nil && epoch != f.claims.epoch || intent != f.claims.intent {
		f.claims.intent = intent
		node.Signal(f.kick)
	}
}

// save writes the memory if it has changed.
func (f *Fence) save() {
	f.saving.Lock()
	defer f.saving.Unlock()
	f.mu.Lock()
	m, old := memory{f.owner, f.claims.facts.Veto, f.claims.facts.Voids, "", f.sight.Stranger, f.told.believedSuccessor(), f.told.refuted}, f.saved
	if f.claims.facts.Departed {
		m.Departed = f.Store.String()
	}
	f.mu.Unlock()
	if f.ReadOnly || m.Veto.Nonce == old.Veto.Nonce && m.Stranger == old.Stranger && m.Successor == old.Successor && m.Refuted == old.Refuted {
		return
	}
	err := node.WriteJSON(f.Path(f.fileName()), m)
	if f.WarnOnce("could not save the local record of vetoes and later epochs", err); err == nil {
		f.mu.Lock()
		f.saved = m
		f.mu.Unlock()
	}
}

// Run polls the store until ctx ends. A request that hangs does not delay the next poll.
func (f *Fence) Run(ctx context.Context) {
	if f.Store == nil {
		return
	}
	var s schedule
	for {
		pause := f.poll(ctx, &s)
		select {
		case <-ctx.Done():
			return
		case <-f.kick:
			s.urgent = true
		case <-time.After(pause):
		}
	}
}
