package sim

import (
	"cmp"
	"errors"
	"fmt"
	"time"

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
	claims      map[cluster.Epoch][]cluster.ClaimEntry // entry n at n-1
	logEnd      map[cluster.Epoch]int
	backups     []backup
	takeover    cluster.Takeover // the last one that gave it the role
	deleted     *store           // what a rule that deletes old objects has taken of the ledger
}

type backup struct {
	cluster.Backup
	writes  []int
	damaged bool
	stored  time.Duration
}

func newStore() store {
	return store{marks: map[string]cluster.StartedMark{}, ready: map[cluster.Epoch]cluster.ReadyMark{},
		checkpoints: map[cluster.Epoch]cluster.Checkpoint{}, verdicts: map[cluster.Epoch]cluster.Verdict{},
		claims: map[cluster.Epoch][]cluster.ClaimEntry{}, logEnd: map[cluster.Epoch]int{}}
}

func (w *World) reachesStore(m *machine) bool {
	return w.settings.HasLedger() && w.connects(m, w.home(m))
}

// connects reports that s is up, and that m has a path to it.
func (w *World) connects(m *machine, s *store) bool {
	if s == &w.store {
		return !s.down && !m.storeCut
	}
	return !s.down && !m.copyCut
}

// answers draws whether one request from m gets through to s.
func (w *World) answers(m *machine, s *store) bool {
	return w.connects(m, s) && !w.chance(w.faults.storeRefuse)
}

func (w *World) storeAnswers(m *machine) bool { return w.answers(m, w.home(m)) }

func (w *World) storeCall(m *machine, do func() error) error { return w.call(m, w.home(m), do) }

// call makes one call to s from m: do is applied unless the call
// is refused, and its answer may be lost.
func (w *World) call(m *machine, s *store, do func() error) error {
	if !w.answers(m, s) {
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
		have := cluster.Epoch(len(w.home(m).charters))
		switch {
		case c.Epoch > have+1 && (w.store.deleted != nil || w.regions != nil):
			return errors.New("the charter before it is missing")
		case c.Epoch > have+1:
			w.fail("%s writes charter %d, but the ledger ends at %d", m.name, c.Epoch, have)
		case c.Epoch <= have:
			return nil // another was first: losing is no failure
		}
		if w.truth.charters[c.Epoch].Nonce != c.Nonce { // otherwise its start has been checked
			w.onCharter(m, c)
		}
		w.home(m).charters = append(w.home(m).charters, c)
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
	s.claims = empty.claims
}

// undelete is an operator who has kept older versions, where no quorum was left that
// could write the ledger again.
func (w *World) undelete() {
	s := &w.store
	if old := s.deleted; old != nil && len(s.charters) < len(old.charters) {
		w.logf("OPERATOR: brings the ledger back")
		s.charters, s.marks, s.ready, s.checkpoints, s.verdicts = old.charters, old.marks, old.ready, old.checkpoints, old.verdicts
		s.claims = old.claims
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
			if len(w.home(m).charters) < int(lost.Epoch) {
				w.reasons["ledger: a lost charter is written again"]++
				w.home(m).charters = append(w.home(m).charters, lost)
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
		w.home(m).ready[c.Epoch] = cluster.ReadyMark{Epoch: c.Epoch, By: m.name}
		for _, f := range c.Founders {
			if k := markKey(c.Epoch, f.Name); w.home(m).marks[k].DiskID == "" && c.Seed.Kind != cluster.SeedAdopted {
				w.home(m).marks[k] = cluster.StartedMark{Epoch: c.Epoch, Name: f.Name, DiskID: "not known"}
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
		if len(w.home(m).charters) < int(e) {
			return errors.New("the charter is missing, and so may be the mark")
		}
		k := markKey(e, m.name)
		if old, ok := w.home(m).marks[k]; ok {
			if old.DiskID != m.disk.id {
				return errConflict
			}
			return nil
		}
		w.home(m).marks[k] = cluster.StartedMark{Epoch: e, Name: m.name, DiskID: m.disk.id, At: w.clockOf(m)}
		return nil
	})
}

func (w *World) putCheckpoint(m *machine, c cluster.Checkpoint) error {
	return w.storeCall(m, func() error {
		w.home(m).checkpoints[c.Epoch] = c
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
