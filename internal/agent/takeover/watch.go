// Package takeover tracks which of two stores is the cluster's store, and which is the copy. It
// keeps the copy's ledger ready for a takeover, carries one out, and notices one by another node.
//
// A takeover is a numbered record in the store that gets the role, which is then repeated in the other.
// An agent that finds that its copy has the role saves that choice and starts again with the roles
// exchanged, so no other component ever sees them change.
package takeover

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

const (
	// A member of a healthy cluster hears of a takeover from other agents, and of a new epoch from the fence.
	// The leader's agent reads more often, to notice a copy that has been emptied.
	calmPace   = time.Minute
	leaderPace = 15 * time.Second
	busyPace   = plan.ClaimPoll
	// hintPause limits how often reports cause a read.
	hintPause = 300 * time.Millisecond
)

// Parts are the stores in their current roles. Copy is nil if there is none.
type Parts struct {
	Store, Copy *store.Store
	Seal        *seal.Sealer
	// Lost reports writes that only the second store holds.
	Lost func(context.Context, cluster.Loss) error
}

// Watch is this node's part in takeovers. It is safe for concurrent use.
type Watch struct {
	*node.Node
	Parts
	home, second *ledger.Ledger
	kicks        [2]chan struct{}
	swapped      context.Context
	swap         context.CancelFunc
	ordering     node.Turn // one operator's order at a time

	mu       sync.Mutex    // guards what follows
	known    uint64        // the newest takeover that this node follows
	takenAt  cluster.Epoch // and its epoch
	asked    bool          // the copy has been read
	charter  cluster.Fact[cluster.Charter]
	readErr  error     // of the last read of the copy
	errSince time.Time // of the first of the failures in a row
	conflict string
	mirrored mirrored
}

const stateFile = "takeover.json"

// StateFiles are the JSON files that a Watch keeps in the data directory.
var StateFiles = []string{stateFile}

// memory lets a restarted agent use the right store while the other is down.
type memory struct {
	Number uint64        `json:"number"`
	Store  string        `json:"store"` // URL, without secrets
	Epoch  cluster.Epoch `json:"epoch"` // Takeover.Epoch
}

// HoldsRole reports that the last takeover that this node has followed made st the cluster's store.
func HoldsRole(dataDir string, st *store.Store) bool {
	var m memory
	_ = node.ReadJSON(filepath.Join(dataDir, stateFile), &m) // New reports a damaged file
	return m.Store == st.String()
}

// New reads what earlier agents knew. It writes nothing.
func New(n *node.Node, p Parts) *Watch {
	w := &Watch{Node: n, Parts: p}
	w.swapped, w.swap = context.WithCancel(context.Background())
	if p.Copy == nil {
		return w
	}
	w.home, w.second = ledger.Open(p.Store, n.Cluster), ledger.Open(store.Lenient{Store: p.Copy}, n.Cluster)
	w.kicks = [2]chan struct{}{make(chan struct{}, 1), make(chan struct{}, 1)}
	var m memory
	n.Recall(stateFile, &m, "could not read the local record of takeovers")
	if m.Store == p.Store.String() { // otherwise the stores have been replaced since
		w.known, w.takenAt = m.Number, m.Epoch
	}
	return w
}

// Swapped ends when the agent must start again, with the copy as its store.
func (w *Watch) Swapped() context.Context { return w.swapped }

func (w *Watch) isSwapped() bool { return w.swapped.Err() != nil }

// Takeovers returns the number of the newest takeover that this node follows.
func (w *Watch) Takeovers() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.known
}

// Conflicts reports that the copy holds another cluster, or another history of this one.
func (w *Watch) Conflicts() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.conflict != ""
}

var errUnread = errors.New("the second store has not been read yet")

// CopyDown returns why backups must not be read from the copy or written to it now, or nil.
func (w *Watch) CopyDown() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.failing(); err != nil || w.asked && !w.isSwapped() {
		return err
	}
	return errUnread
}

// CopyUnready is CopyDown for writing backups. An epoch's backups follow its bootstrap record, because
// a takeover would otherwise use the epoch's number again beside them.
func (w *Watch) CopyUnready() error {
	if err := w.CopyDown(); err != nil {
		return err
	}
	o := w.Latest().Observation
	if why := o.Ledger.Foreign; why != "" { // its backups must not reach the copy
		return errors.New(why)
	}
	own := plan.OwnCharter(o)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.charter.Value().Nonce != own.Nonce {
		return fmt.Errorf("store %s does not have the bootstrap record of epoch %d yet", w.Copy, own.Epoch)
	}
	return nil
}

// failing is called with mu held.
func (w *Watch) failing() error {
	switch down := w.Copy.Down(); {
	case w.conflict != "":
		return fmt.Errorf("store %s cannot be the copy: %s", w.Copy, w.conflict)
	case down != nil:
		return down
	case w.readErr != nil && time.Since(w.errSince) >= store.DownAfter: // for example, a corrupt record
		return w.readErr
	}
	return nil
}

// Observe returns the facts about the copy, but for its claims and backups. It needs the reports.
func (w *Watch) Observe(o plan.Observation) plan.Copy {
	if w.Copy == nil {
		return plan.Copy{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	c := plan.Copy{Configured: true, Takeovers: w.known, TakenAt: w.takenAt, Asking: !w.asked || w.isSwapped(), Charter: w.charter, StoreDown: w.Store.Down() != nil}
	w.conflict = plan.CopyConflict(plan.OwnCharter(o), w.charter.Value(), w.known)
	if err := w.failing(); err != nil && !w.isSwapped() {
		c.Failing, c.Missing = err.Error(), store.IsMissing(w.readErr)
	}
	for _, r := range o.Reports {
		if r.Copy != nil && r.Copy.Takeovers > w.known {
			node.Signal(w.kicks[0])
			node.Signal(w.kicks[1])
		}
	}
	return c
}

// Run reads both stores, and on the leader writes the copy's ledger, until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	if w.Copy == nil {
		return
	}
	w.Work.Go(func() { w.poll(ctx, w.kicks[0], w.readStore) })
	if !w.ReadOnly {
		w.Work.Go(func() { w.RunJobs(ctx, mirrorJob(w), leftJob(w)) })
	}
	w.poll(ctx, w.kicks[1], w.readCopy)
}

// poll calls read seldom while the local etcd is healthy, the copy knows its epoch, and the last call
// has succeeded.
func (w *Watch) poll(ctx context.Context, kick <-chan struct{}, read func(context.Context) error) {
	tick := time.Tick(hintPause)
	for {
		began := time.Now()
		err := read(ctx)
		for due := false; !due; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}
			pace := busyPace
			if o := w.Latest().Observation; err == nil && o.Etcd.Value().Healthy && o.Copy.Charter.Value().Nonce == plan.OwnCharter(o).Nonce {
				if pace = calmPace; o.IsKeeper() {
					pace = leaderPace
				}
			}
			select {
			case <-kick:
				due = true
			default:
				due = time.Since(began) >= pace
			}
		}
	}
}

// readCopy looks for a newer takeover, and reads the copy's newest bootstrap record.
func (w *Watch) readCopy(ctx context.Context) (err error) {
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.readErr == nil {
			w.errSince = time.Now()
		}
		w.readErr, w.asked = err, w.asked || err == nil
		w.Wake()
	}()
	if err := w.followCopy(ctx); err != nil {
		return err
	}
	newest, err := w.copysRecord(ctx)
	if err != nil {
		return err
	}
	c, o := newest.Value(), w.Latest().Observation
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mirrored.lost = c.Nonce != plan.OwnCharter(o).Nonce
	w.charter, w.conflict = newest, plan.CopyConflict(plan.OwnCharter(o), c, w.known)
	return nil
}

// copysRecord reads the copy's newest bootstrap record.
func (w *Watch) copysRecord(ctx context.Context) (cluster.Fact[cluster.Charter], error) {
	w.mu.Lock()
	from := w.charter.Value().Epoch
	w.mu.Unlock()
	c, err := w.second.Charter(ctx, from)
	if errors.Is(err, ledger.ErrNone) && from > 1 {
		c, err = w.second.Charter(ctx, 1)
	}
	return node.Fact(c, err)
}
