package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// This file moves the ledger and the backups between the two stores.

// keepMirror has the leader's agent write each change of the ledger to the copy.
func (w *World) keepMirror(m *machine) {
	o, c := &m.agent.seen, &m.agent.copy
	own := plan.OwnCharter(*o)
	if s := o.Disk.Stamp; s == nil || s.Charter.Nonce != own.Nonce || !w.usesCopy(m) || w.chance(w.regions.lag) {
		return
	}
	list := memberList(*o)
	state := fmt.Sprint(own.Nonce, list.Members, list.Vetoers, c.charter.Absent())
	if state != c.mirrored && w.mirror(m, *o) == nil {
		c.mirrored = state
	}
}

func memberList(o plan.Observation) cluster.Checkpoint {
	if o.Ledger.Checkpoint.Known() {
		return o.Ledger.Checkpoint.Value()
	}
	return cluster.Checkpoint{Members: o.Members.Value()}
}

// mirror is ledger.Mirror, with one call for each epoch. It writes nothing to a store that has got the role.
func (w *World) mirror(m *machine, o plan.Observation) error {
	to, c := w.copyOf(m), plan.OwnCharter(o)
	newest := to.charter().Value()
	if to.takeover.Number > m.disk.role.takeovers || newest.Epoch > c.Epoch || newest.Epoch == c.Epoch && newest.Nonce != c.Nonce {
		return errConflict
	}
	for e := newest.Epoch + 1; e < c.Epoch; e++ {
		old := cluster.Charter{Cluster: c.Cluster, Epoch: e, Seed: cluster.Seed{Kind: cluster.SeedLost}, Nonce: c.Lineage}
		if from := w.home(m); w.storeAnswers(m) && int(e) <= len(from.charters) {
			old = from.charters[e-1]
		}
		if err := w.call(m, to, func() error { return to.receive(old, cluster.Checkpoint{}) }); err != nil {
			return err
		}
	}
	return w.call(m, to, func() error { return to.receive(c, memberList(o)) })
}

func (s *store) receive(c cluster.Charter, list cluster.Checkpoint) error {
	list.Epoch, list.Copied = c.Epoch, true
	s.checkpoints[c.Epoch] = list
	if len(s.charters) < int(c.Epoch) {
		s.ready[c.Epoch] = cluster.ReadyMark{Epoch: c.Epoch, By: c.By}
		for _, f := range c.Founders {
			s.marks[markKey(c.Epoch, f.Name)] = cluster.StartedMark{Epoch: c.Epoch, Name: f.Name, DiskID: "not known"}
		}
		s.charters = append(s.charters, c)
	}
	return nil
}

// backupTarget is the store for m's next snapshot.
func (w *World) backupTarget(m *machine) *store {
	if w.usesCopy(m) && w.storeDown(m) && w.copyKnowsEpoch(m) {
		w.reasons["copy: a snapshot while the store is down"]++
		return w.copyOf(m)
	}
	return w.home(m)
}

// copyKnowsEpoch reports that m has seen the record of its data's epoch in the copy.
func (w *World) copyKnowsEpoch(m *machine) bool {
	return m.stamp() != nil && m.agent.copy.charter.Value().Nonce == m.stamp().Charter.Nonce
}

// shipToBoth stores the leader's log in each store that answers. A snapshot with its log is one
// backup here, and a store that has missed something catches up in one step.
func (w *World) shipToBoth(m *machine) {
	d := m.etcd.d
	if d.stamp == nil || plan.BackupCharter(m.agent.seen).Value().Nonce != d.stamp.Charter.Nonce {
		return
	}
	stores := []*store{w.home(m)}
	if w.usesCopy(m) && w.copyKnowsEpoch(m) && !w.chance(w.regions.lag) {
		stores = append(stores, w.copyOf(m))
	}
	stores = slices.DeleteFunc(stores, func(s *store) bool { return !w.answers(m, s) })
	var base backup
	for _, s := range stores {
		if b, _ := s.newestBackup(false); b.ClusterID == d.cluster && !b.At.Before(base.At) {
			base = b
		}
	}
	for _, s := range stores {
		if have, _ := s.newestBackup(false); base.Key != "" && (have.ClusterID != d.cluster || have.reach() < uint64(d.applied)) {
			b := base
			b.Key, b.writes = fmt.Sprintf("log-%d", w.serial()), d.writes(d.applied)
			b.Revision = d.bump + int64(len(b.writes))
			b.Log = cluster.LogEnd{Epoch: b.Epoch, Chain: 1, Number: uint64(d.applied), Term: d.log[d.applied-1].term, Index: uint64(d.applied)}
			s.backups, s.logEnd[b.Epoch] = append(s.backups, b), d.applied
			m.disk.stored = m.disk.stored.Farther(b.Stored())
		}
	}
}

func (b backup) reach() uint64 { return max(b.Index, b.Log.Index) }

// pull is the last attempt to bring the store up to the copy.
type pull struct {
	epoch  cluster.Epoch
	next   time.Duration
	failed string
}

// observePull pulls at the start of an outage, and then once a minute.
func (w *World) observePull(m *machine, o *plan.Observation) {
	p, e := &m.agent.copy.pull, o.Ledger.Charter.Value().Epoch
	if o.Etcd.Value().Healthy || e == 0 {
		*p = pull{}
		return
	}
	if p.epoch != e || w.now >= p.next {
		*p = pull{epoch: e, next: w.now + time.Minute}
		copied, err := w.pullBackups(m, e)
		if o.Ledger.Unread = copied; err != nil {
			p.next, p.failed = w.now+5*time.Second, err.Error()
		}
	}
	o.Ledger.Unpulled = p.failed
}

// pullBeforeEpoch fails if the decision rests on less than the copy holds by now.
func (w *World) pullBeforeEpoch(m *machine, ending cluster.Epoch) error {
	if ending == 0 {
		return nil
	}
	copied, err := w.pullBackups(m, ending)
	newest, _ := w.home(m).newestBackup(true)
	grew := m.agent.seen.Ledger.Backup.Value().Key != newest.Key // another node may have pulled
	if copied || grew || err != nil && !m.agent.seen.Ledger.Verdict.Value().Stands() {
		return cmp.Or(err, errTooLate)
	}
	return nil
}

// pullBackups is backup.Pull.
func (w *World) pullBackups(m *machine, e cluster.Epoch) (copied bool, err error) {
	from, to := w.copyOf(m), w.home(m)
	if !w.usesCopy(m) || !w.answers(m, from) || !w.answers(m, to) {
		return false, errStore
	}
	theirs, _ := from.newestBackup(false)
	ours, _ := to.newestBackup(false)
	switch {
	case theirs.Epoch != e || ours.Epoch > e || ours.Epoch == e && theirs.reach() <= ours.reach():
		return false, nil
	case ours.Epoch == e && ours.ClusterID != theirs.ClusterID:
		return false, errConflict
	}
	w.logf("%s: pulls %s from the copy", m.name, theirs.Key)
	w.reasons["copy: a recovery pulls later writes"]++
	to.backups = append(to.backups, theirs)
	return true, nil
}
