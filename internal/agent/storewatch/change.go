package storewatch

import (
	"slices"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
)

// This file tells a change of --store from a loss.

// change is a move between two stores. It lasts until all agents use this one, and it holds a snapshot
// from after that. From then on, whatever the store lacks is lost.
type change struct {
	former   string // the other store: the last agent's, or another node's; "": there is no change
	wasSplit bool   // agents have used both at once
	newest   string // the key of the newest snapshot when they last did
	refilled bool   // this leader has asked for a snapshot since
}

// after returns the change as it is by the last round's reports.
func (c change) after(own cluster.Report, others []cluster.Report) change {
	var newest string
	if own.Backup != nil {
		newest = own.Backup.Key
	}
	if other := own.StoreUse.OtherStore(others); other != "" {
		return change{former: other, wasSplit: true, newest: newest}
	}
	if isHere := slices.Contains(own.StoreUse.BackupIn, own.StoreUse.Name); isHere && newest != c.newest {
		return change{}
	}
	return c
}

func (m *memory) changing() change {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.change
}

// LacksByChange reports that the cause of Lacks is a change of store.
func (m *memory) LacksByChange() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byChange
}

// FormerStore returns the other store during a change of store, or "".
func (c *Contents) FormerStore() string { return c.memory.changing().former }

// followChange has the leader refill its store once the agents agree on it again: until then, parts of
// the log may have gone to the other one.
func (w *Watcher) followChange(s *node.Snapshot) {
	m := &w.memory
	isSplit := s.Report.StoreUse.OtherStore(s.Observation.Reports) != ""
	m.mu.Lock()
	c := m.change.after(s.Report, s.Observation.Reports)
	due := c.wasSplit && !isSplit && !c.refilled && s.Report.Keeper
	c.refilled = s.Report.Keeper && (c.refilled || due)
	m.change = c
	m.mu.Unlock()
	if due {
		w.refill(c.former, w.Farthest())
	}
}

// refill reports that the store lacks what went to the former one, and has a snapshot make up for it.
func (w *Watcher) refill(former string, was cluster.Stored) {
	m := &w.memory
	m.mu.Lock()
	m.lacks, m.owed, m.byChange = "the store has changed, and needs a new snapshot; the backups that it lacks are in "+former, was, true
	m.mu.Unlock()
	w.Log.Info("the store has changed; taking a new full snapshot", "earlier_backups", former)
	w.Backups.RestartLog("the store has changed")
}
