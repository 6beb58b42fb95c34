package sim

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/cluster"
)

var errStore = errors.New("the store answers 503")
var errConflict = errors.New("the object exists")

// store is the object store: create-if-absent objects, numbered where history
// matters, and the backups.
type store struct {
	down     bool
	charters []cluster.Charter // epoch n at n-1
	marks    map[string]cluster.StartedMark
	ready    map[cluster.Epoch]cluster.ReadyMark
	// checkpoints are overwritten: the last writer wins, even one that slept.
	checkpoints map[cluster.Epoch]cluster.Checkpoint
	locks       []cluster.Lock
	rolls       []cluster.Roll
	verdicts    map[cluster.Epoch]cluster.Verdict
	backups     []backup
	deleted     *store // what a rule that deletes old objects has taken of the ledger
}

type backup struct {
	cluster.Backup
	writes  []int
	damaged bool
	version cluster.Version // of the etcd that wrote it
}

func newStore() store {
	return store{marks: map[string]cluster.StartedMark{}, ready: map[cluster.Epoch]cluster.ReadyMark{},
		checkpoints: map[cluster.Epoch]cluster.Checkpoint{}, verdicts: map[cluster.Epoch]cluster.Verdict{}}
}

// storeAnswers draws whether one request from m gets through.
func (w *World) storeAnswers(m *machine) bool {
	return !w.store.down && !m.storeCut && !w.chance(w.faults.storeRefuse)
}

// storeCall makes one call from m: do is applied unless the call
// is refused, and its answer may be lost.
func (w *World) storeCall(m *machine, do func() error) error {
	if !w.storeAnswers(m) {
		return errStore
	}
	err := do()
	if w.chance(w.faults.storeReplyLost) {
		return errStore
	}
	return err
}

// createCharter is create-if-absent, read back by its nonce.
func (w *World) createCharter(m *machine, c cluster.Charter) error {
	return w.storeCall(m, func() error {
		have := cluster.Epoch(len(w.store.charters))
		switch {
		case c.Epoch > have+1 && w.store.deleted != nil:
			return errors.New("the charter before it is missing")
		case c.Epoch > have+1:
			w.fail("%s writes charter %d, but the ledger ends at %d", m.name, c.Epoch, have)
		case c.Epoch <= have:
			return nil // another was first: losing is no failure
		}
		w.onCharter(m, c)
		w.store.charters = append(w.store.charters, c)
		return nil
	})
}

// loseLedger deletes what is written once. Backups are always fresh; without any nobody
// could tell an empty ledger from a new one.
func (w *World) loseLedger() {
	s := &w.store
	if _, any := s.newestBackup(false); !any || len(s.charters) == 0 || s.deleted != nil {
		return
	}
	w.logf("FAULT: the ledger is deleted")
	old, empty := *s, newStore()
	s.deleted, s.charters, s.marks, s.ready, s.checkpoints, s.verdicts = &old, nil, empty.marks, empty.ready, empty.checkpoints, empty.verdicts
}

// undelete is an operator who has kept older versions, where no quorum was left that
// could write the ledger again.
func (w *World) undelete() {
	s := &w.store
	if old := s.deleted; old != nil && len(s.charters) < len(old.charters) {
		w.logf("OPERATOR: brings the ledger back")
		s.charters, s.marks, s.ready, s.checkpoints, s.verdicts = old.charters, old.marks, old.ready, old.checkpoints, old.verdicts
	}
}

// rewriteCharter gives the ledger back what it has lost, an object a call.
func (w *World) rewriteCharter(m *machine, c cluster.Charter) error {
	if !w.settings.HasLedger() {
		m.disk.charter = &c
		return nil
	}
	create := func(lost cluster.Charter) error {
		return w.storeCall(m, func() error {
			if len(w.store.charters) < int(lost.Epoch) {
				w.reasons["ledger: a lost charter is written again"]++
				w.store.charters = append(w.store.charters, lost)
			}
			return nil
		})
	}
	for e := cluster.Epoch(1); e < c.Epoch; e++ {
		if err := create(cluster.Charter{Cluster: c.Cluster, Epoch: e, Seed: cluster.Seed{Kind: cluster.SeedLost}, Nonce: "lost"}); err != nil {
			return err
		}
	}
	err := w.storeCall(m, func() error {
		w.store.ready[c.Epoch] = cluster.ReadyMark{Epoch: c.Epoch, By: m.name}
		for _, f := range c.Founders {
			if k := markKey(c.Epoch, f.Name); w.store.marks[k].DiskID == "" && c.Seed.Kind != cluster.SeedAdopted {
				w.store.marks[k] = cluster.StartedMark{Epoch: c.Epoch, Name: f.Name, DiskID: "not known"}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return create(c)
}

func markKey(e cluster.Epoch, name string) string { return fmt.Sprintf("%d/started/%s", e, name) }

func (w *World) createMark(m *machine, e cluster.Epoch) error {
	return w.storeCall(m, func() error {
		if len(w.store.charters) < int(e) {
			return errors.New("the charter is missing, and so may be the mark")
		}
		k := markKey(e, m.name)
		if old, ok := w.store.marks[k]; ok {
			if old.DiskID != m.disk.id {
				return errConflict
			}
			return nil
		}
		w.store.marks[k] = cluster.StartedMark{Epoch: e, Name: m.name, DiskID: m.disk.id, At: w.clockOf(m)}
		return nil
	})
}

func (w *World) putCheckpoint(m *machine, c cluster.Checkpoint) error {
	return w.storeCall(m, func() error {
		w.store.checkpoints[c.Epoch] = c
		return nil
	})
}

// newestBackup is the newest by history; good ones alone if they are verified.
func (s *store) newestBackup(verified bool) (backup, bool) {
	var best backup
	found := false
	for _, b := range s.backups {
		if verified && b.damaged {
			continue
		}
		if !found || cmp.Or(cmp.Compare(b.Epoch, best.Epoch), cmp.Compare(b.History, best.History), cmp.Compare(b.Revision, best.Revision)) >= 0 {
			best, found = b, true
		}
	}
	return best, found
}

func (s *store) backupByKey(key string) (backup, bool) {
	for _, b := range s.backups {
		if b.Key == key {
			return b, true
		}
	}
	return backup{}, false
}
