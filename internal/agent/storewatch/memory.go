package storewatch

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

const (
	storedFile = "stored.json" // the farthest that was in the store, as far as this node knows
	// storedEvery is how often that is written, at most: what is in between is known
	// to the other nodes too.
	storedEvery = 10 * time.Second
)

// memory is what this node knows to have been in the store. It outlives the agent.
type memory struct {
	mu      sync.Mutex
	known   cluster.Stored
	owner   node.StoreOwner
	written cluster.Stored
	at      time.Time      // of the last write
	lacks   string         // what the store lacks of it, as this node has found as the keeper
	owed    cluster.Stored // a full snapshot that reaches as far makes up for it

	byChange bool // the cause of lacks is a change of store

	store  string // this agent's
	change change
}

// storedState is the content of storedFile.
type storedState struct {
	cluster.Stored
	node.StoreOwner
	Store string `json:"store,omitempty"`
}

// belongTo forgets what was stored by another cluster, or by an overtaken or rival epoch.
func (m *memory) belongTo(c cluster.Charter) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.owner.Becomes(c) {
		m.known, m.at = cluster.Stored{}, time.Time{}
	}
}

// recall reads what an earlier agent has known. A file that makes no sense is no
// memory: it says nothing of the store.
func (m *memory) recall(n *node.Node) {
	var saved storedState
	n.Recall(storedFile, &saved, "could not read the local record of how far the store reached")
	m.known, m.written, m.owner = saved.Stored, saved.Stored, saved.StoreOwner
	if saved.Store != m.store {
		m.change.former = saved.Store
	}
	n.GaugeFunc("store_rolled_back", "1 after the leader's agent found stored data missing from the store, until a new full snapshot replaces it.",
		func() float64 { return node.OneIf(m.Lacks() != "" && !m.LacksByChange()) })
}

// Farthest returns how far the store once reached.
func (m *memory) Farthest() cluster.Stored {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known
}

// HadStore reports that an agent with this data directory has seen backups in a store.
func HadStore(dataDir string) bool {
	_, err := os.Stat(filepath.Join(dataDir, storedFile))
	return err == nil
}

// ForgetLack is for a node that no longer leads. The next leader compares the store itself.
func (c *Contents) ForgetLack() { c.memory.lack("", cluster.Stored{}) }

// Lacks says what the leader has found missing from the store, or "".
func (m *memory) Lacks() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lacks
}

// hold takes in what is in the store now. It ends a lack that it makes up for.
func (m *memory) hold(s cluster.Stored) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known = m.known.Farther(s)
	if s.Covers(m.owed) {
		m.lacks = ""
	}
}

// lack notes that the store does not reach as far as it did.
func (m *memory) lack(why string, was cluster.Stored) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lacks, m.owed, m.byChange = why, was, false
}

// HearStored takes in what others know. It makes up for no lack: they may know what is
// not there any more.
func (m *memory) HearStored(s cluster.Stored) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known = m.known.Farther(s)
}

// due is what is to be written now; false for nothing.
func (m *memory) due(now time.Time) (storedState, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.known == m.written || now.Sub(m.at) < storedEvery {
		return storedState{}, false
	}
	m.at = now
	return storedState{m.known, m.owner, m.store}, true
}

func (m *memory) wrote(s cluster.Stored) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.written = s
}

// remember takes in what is told of the store.
func (w *Watcher) remember(o plan.Observation) cluster.Stored {
	charter := plan.OwnCharter(o)
	w.memory.belongTo(charter)
	far := w.Farthest()
	if own := w.Backups.LogReport(); own != nil {
		far = far.Farther(own.End.Stored())
	}
	for _, r := range o.Reports {
		unplaced := r.Charter == nil && r.Disk.Stamp == nil // it cannot tell yet whose store it remembers
		if charter.Epoch == 0 || unplaced || !plan.SharesHistory(r, charter) {
			continue
		}
		far = far.Farther(r.Stored)
		if r.Log != nil {
			far = far.Farther(r.Log.End.Stored())
		}
		if r.Backup != nil {
			far = far.Farther(r.Backup.Stored())
		}
	}
	w.HearStored(far)
	return w.Farthest()
}

// keepStored writes it down.
func (w *Watcher) keepStored(now time.Time) {
	s, due := w.memory.due(now)
	if !due || w.ReadOnly {
		return
	}
	err := node.WriteJSON(w.Path(storedFile), s)
	if w.WarnOnce("could not record locally how far the store reaches", err); err == nil {
		w.memory.wrote(s.Stored)
	}
}

// compareStore holds what the store lists, the newest snapshot first, and the log
// behind it against what was known before it was asked. If it lacks something,
// that is told, and a new chain begins on a new full snapshot: then the store
// is again as new as it was.
func (w *Watcher) compareStore(ctx context.Context, before cluster.Stored, all []cluster.Backup) error {
	var now cluster.Stored
	var until time.Time
	if len(all) > 0 {
		now, until = all[0].Stored(), all[0].At
	}
	// The log restores nothing without a snapshot.
	allVanished := len(all) == 0 && !w.Backups.VanishedAt().IsZero()
	if !now.Covers(before) && !allVanished { // the store keeps its log after --no-backup-delta
		end, err := w.Archive(w.Store, w.Seal).PastUnreadable().Log.End(ctx, before.Epoch)
		if err != nil && !archive.IsDamage(err) {
			return err
		}
		if !now.Covers(end.Stored()) {
			now, until = end.Stored(), end.At
		}
	}
	if now.Covers(before) {
		return nil
	}
	if former := w.FormerStore(); former != "" && len(all) == 0 {
		w.refill(former, before)
		return nil
	}
	w.lack(describeEnd("backup", until)+", but the store once held later writes", before)
	return nil
}

// describeEnd says how recent the newest object of that kind is. Its time is zero if there is none.
func describeEnd(kind string, at time.Time) string {
	if at.IsZero() {
		return "no " + kind + " is left"
	}
	return "the newest " + kind + " is from " + at.UTC().Format(time.RFC3339)
}

// lack tells that the store lacks what was stored in it, and has it made up for.
func (w *Watcher) lack(why string, was cluster.Stored) {
	if c := w.memory.changing(); c.wasSplit { // another agent may have stored it in the other store
		w.refill(c.former, was)
		return
	}
	w.memory.lack(why, was)
	w.Log.Error("the store has lost backups or log segments; taking a new full snapshot", "why", why, "once_reached", was)
	w.Backups.RestartLog("the store lacks what was stored in it")
}
