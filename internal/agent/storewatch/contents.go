package storewatch

import (
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// facts is what is known of the store in one epoch. Epoch 0 is the time without a bootstrap record.
type facts struct {
	epoch cluster.Epoch
	plan.Backups
	chosen   choice // what the operator had chosen when Backup was searched for
	searched bool   // Backup is the result of a search
	compared bool   // this leader has compared the store with its memory
	// authorized is the time of the recovery authorization that the last search knew.
	authorized time.Time
	growths    int      // how often the stored log was seen to grow, or a snapshot to arrive
	growing    bool     // the log grew less than settleTime before the last check
	manifests  []string // the keys that the store listed before the last search, or in a later check
}

// Contents is what this node knows of the store's contents. It makes no request: a Watcher
// fills it, and other components add what they store or find. It is safe for concurrent use.
type Contents struct {
	*node.Node
	node.Vault
	memory
	book interface{ Facts() plan.Ledger }

	mu    sync.Mutex
	facts facts // readers get a copy
}

// StateFiles are the JSON files that Contents keeps in the data directory.
var StateFiles = []string{storedFile}

// NewContents reads what earlier agents knew of the store. It writes nothing.
func NewContents(n *node.Node, v node.Vault, book interface{ Facts() plan.Ledger }) *Contents {
	c := &Contents{Node: n, Vault: v, book: book}
	if v.Store != nil {
		c.memory.store = v.Store.String()
	}
	c.memory.recall(n)
	return c
}

// current returns the ledger, and the facts of its epoch.
func (c *Contents) current() (plan.Ledger, facts) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.followEpoch()
	return l, c.facts
}

// followEpoch drops the facts if the ledger's epoch has changed. The caller holds mu.
func (c *Contents) followEpoch() plan.Ledger {
	l := c.book.Facts()
	if e := l.Charter.Value().Epoch; e != c.facts.epoch {
		c.facts = facts{epoch: e}
	}
	return l
}

// update changes the facts of epoch e and wakes the loop. It does nothing if e is not the
// current epoch, because the store may answer after the epoch has ended.
func (c *Contents) update(e cluster.Epoch, change func(*facts)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.followEpoch(); c.facts.epoch == e {
		change(&c.facts)
		c.Wake()
	}
}

// Compared reports whether this node, since it became the leader, has compared the store with
// what was once stored. Without a store it is true.
func (c *Contents) Compared() bool {
	_, f := c.current()
	return c.Store == nil || f.compared
}

// NoteBackup records a backup that has just been taken.
func (c *Contents) NoteBackup(taken cluster.Backup) {
	c.memory.hold(taken.Stored())
	c.update(taken.Epoch, func(f *facts) {
		if !f.Backup.Known() || f.Backup.Value().Index <= taken.Index || cluster.CompareBackups(taken, f.Backup.Value()) > 0 {
			f.Backup, f.Unread, f.Outdone, f.Untrusted = cluster.Known(taken), true, false, false
		}
	})
}
