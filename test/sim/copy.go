package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// This file is an agent's side of the second store, as in package takeover and fence.Both.

const (
	downAfter = 3 * time.Second // without an answer, a store counts as down
	calmPace  = time.Minute     // of a healthy member's reads of the takeover records
)

// role is what a disk remembers of takeovers.
type role struct {
	swapped   bool // the store that began as the copy is the cluster's store
	takeovers uint64
	takenAt   cluster.Epoch
}

// copyWatch is an agent's memory of the second store.
type copyWatch struct {
	asked, failed bool // by the reads of its takeover record
	charter       cluster.Fact[cluster.Charter]
	readAt        time.Duration
	claims        claimWatch
	// storeUp and copyUp are when each store could last have answered.
	storeUp, copyUp time.Duration
	mirrored        string // what the leader's agent last wrote to the copy's ledger
	pull            pull
}

func newCopyWatch(now time.Duration) copyWatch {
	return copyWatch{readAt: -time.Hour, storeUp: now, copyUp: now}
}

// home is the store that m takes for the cluster's store.
func (w *World) home(m *machine) *store {
	if m.disk.role.swapped {
		return &w.regions.second
	}
	return &w.store
}

func (w *World) copyOf(m *machine) *store { return w.otherThan(w.home(m)) }

func (w *World) otherThan(s *store) *store {
	if s == &w.store {
		return &w.regions.second
	}
	return &w.store
}

// current is the store that really has the role.
func (w *World) current() *store {
	if w.regions != nil && w.regions.second.takeover.Number > w.store.takeover.Number {
		return &w.regions.second
	}
	return &w.store
}

// hasCopy is false of a second group, which was given only one store.
func (w *World) hasCopy(m *machine) bool { return w.regions != nil && !m.second }

// judgeOf is the store that holds the successor's record, if any does.
func (w *World) judgeOf(m *machine, s cluster.Successor) *store {
	if w.hasCopy(m) && s.Takeovers > m.disk.role.takeovers {
		return w.copyOf(m)
	}
	return w.home(m)
}

func (w *World) copyClaims(m *machine) claimsIn {
	return claimsIn{&m.agent.copy.claims, w.copyOf(m), &m.disk.copyVeto}
}

func (m *machine) copyConflict() string {
	return plan.CopyConflict(plan.OwnCharter(m.agent.seen), m.agent.copy.charter.Value(), m.disk.role.takeovers)
}

func (w *World) storeDown(m *machine) bool { return w.now-m.agent.copy.storeUp > downAfter }

// copyFailing is why m must not use its copy, or "".
func (w *World) copyFailing(m *machine) string {
	c := &m.agent.copy
	if w.now-c.copyUp > downAfter || !c.asked && c.failed {
		return errStore.Error()
	}
	return m.copyConflict()
}

func (w *World) usesCopy(m *machine) bool {
	return w.hasCopy(m) && m.agent.copy.asked && w.copyFailing(m) == ""
}

func (w *World) observeCopy(m *machine, o *plan.Observation) {
	if !w.hasCopy(m) {
		return
	}
	c := &m.agent.copy
	m.agent.seen.Ledger, m.agent.seen.Disk = o.Ledger, o.Disk // a conflict is judged by this round
	o.Copy = plan.Copy{Configured: true, Takeovers: m.disk.role.takeovers, TakenAt: m.disk.role.takenAt, Asking: !c.asked, Failing: w.copyFailing(m),
		StoreDown: w.storeDown(m), Charter: c.charter, Claims: w.copyClaims(m).observe(*o)}
	if o.Copy.StoreDown {
		b, _ := w.copyOf(m).newestBackup(false)
		o.Copy.Backup = b.Backup
	}
	w.observePull(m, o)
}

// copyTick is the work beside the main loop. It reports that the agent has started again.
func (w *World) copyTick(m *machine) (swapped bool) {
	if !w.hasCopy(m) {
		return false
	}
	c := &m.agent.copy
	if w.connects(m, w.home(m)) {
		c.storeUp = w.now
	}
	if w.connects(m, w.copyOf(m)) {
		c.copyUp = w.now
	}
	if w.now-c.readAt >= w.takeoverPace(m) {
		if c.readAt = w.now; w.storeAnswers(m) {
			w.readTakeover(m)
		}
		if errors.Is(w.readCopy(m), errSwapped) {
			return true
		}
	}
	if m.copyConflict() == "" {
		w.pollClaims(m, w.copyClaims(m))
	}
	if m.agent.report.Keeper && m.etcd != nil {
		w.keepMirror(m)
		w.shipToBoth(m)
	}
	return false
}

func (w *World) takeoverPace(m *machine) time.Duration {
	c, o := &m.agent.copy, &m.agent.seen
	switch {
	case slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return r.Copy != nil && r.Copy.Takeovers > m.disk.role.takeovers }):
		return fastPoll
	case !c.failed && o.Etcd.Value().Healthy && c.charter.Value().Nonce == plan.OwnCharter(*o).Nonce:
		return calmPace
	}
	return plan.ClaimPoll
}

// readTakeover reads the store's own record. The leader's agent puts back one that is lost.
func (w *World) readTakeover(m *machine) {
	s, r := w.home(m), &m.disk.role
	switch t := s.takeover; {
	case t.Number > r.takeovers:
		r.takeovers, r.takenAt = t.Number, t.Epoch
	case t.Number < r.takeovers && m.agent.report.Keeper:
		s.takeover = cluster.Takeover{Number: r.takeovers, Epoch: plan.OwnCharter(m.agent.seen).Epoch}
	}
}

var errSwapped = errors.New("the stores have changed roles")

// readCopy follows a newer takeover, or reads the copy's newest bootstrap record.
func (w *World) readCopy(m *machine) error {
	c, s := &m.agent.copy, w.copyOf(m)
	if c.failed = !w.answers(m, s); c.failed {
		w.requestFails(m, s)
		return errStore
	}
	if s.takeover.Number > m.disk.role.takeovers {
		w.follow(m)
		return errSwapped
	}
	c.asked, c.charter = true, s.charter()
	return nil
}

// follow exchanges the roles of m's stores. Its agent starts again, and etcd keeps running.
func (w *World) follow(m *machine) {
	before, t := m.agent.copy, w.copyOf(m).takeover
	m.disk.role = role{!m.disk.role.swapped, t.Number, t.Epoch}
	w.logf("%s: follows takeover %d", m.name, m.disk.role.takeovers)
	w.reasons["takeover: an agent follows"]++
	w.startAgent(m)
	m.agent.claims, m.agent.copy.copyUp, m.disk.veto = before.claims, before.storeUp, m.disk.copyVeto
	m.agent.claims.question = nil
}

// copyUnchanged is the last look at the copy before an epoch begins.
func (w *World) copyUnchanged(m *machine, next cluster.Charter) error {
	if !w.usesCopy(m) {
		return nil
	}
	switch s := w.copyOf(m); {
	case !w.answers(m, s):
		return errStore
	case s.takeover.Number > m.disk.role.takeovers, len(s.charters) >= int(next.Epoch):
		m.agent.copy.readAt = -time.Hour
		return errTooLate
	}
	return w.pullBeforeEpoch(m, next.Epoch-1)
}

func (s *store) charter() cluster.Fact[cluster.Charter] {
	if n := len(s.charters); n > 0 {
		return cluster.Known(s.charters[n-1])
	}
	return cluster.Absent[cluster.Charter]()
}
