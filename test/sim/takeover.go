package sim

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// This file is the operator's commands for two stores.

// askLimit bounds the wait for a veto.
const askLimit = 30 * time.Second

// question is a claim that an operator is waiting on.
type question struct {
	claim  cluster.ClaimEntry
	vetoed bool
}

// order is a `quorate recover --from-copy` that is asking for a veto.
type order struct {
	on      *machine
	agent   *agent
	verdict cluster.Verdict
	since   time.Duration
}

// preview returns the facts after a takeover on m, and whether the command would go on.
func (w *World) preview(m *machine) (o plan.Observation, lost []string, ok bool) {
	a, s := m.agent, w.copyOf(m)
	if a == nil || a.report == nil || a.frozen || m.paused || !w.hasCopy(m) || a.seen.Process.Surveying || m.copyConflict() != "" || !w.answers(m, s) ||
		a.seen.Ledger.Verdict.Value().FromCopy && !w.storeDown(m) {
		return o, nil, false
	}
	l := plan.Ledger{Charter: s.charter(), Lock: cluster.Absent[cluster.Lock]()}
	if list, there := s.checkpoints[l.Charter.Value().Epoch]; there {
		l.Checkpoint = cluster.Known(list)
	}
	o, lost = plan.AsTakenOver(a.seen, l)
	o.Ledger.Backup = cluster.Absent[cluster.Backup]()
	if b, there := s.newestBackup(false); there {
		o.Ledger.Backup = cluster.Known(b.Backup)
	}
	stakes := plan.AtStake(o, cluster.Verdict{Lost: lost})
	return o, lost, o.Ledger.Charter.Known() && len(lost) > 0 && !stakes.Lives && !stakes.Continues && stakes.Obstacle == ""
}

// orderTakeover begins the command on m, and reports whether it got as far as asking for a veto.
func (w *World) orderTakeover(m *machine, overrideVeto bool) bool {
	o, lost, ok := w.preview(m)
	if !ok || w.regions.order != nil {
		return false
	}
	e := o.Ledger.Charter.Value().Epoch
	w.logf("OPERATOR: recover --from-copy on %s: epoch %d, lost %v, override %v", m.name, e, lost, overrideVeto)
	v := cluster.Verdict{Epoch: e, Lost: lost, By: "operator", Via: m.name, OverrideVeto: overrideVeto, FromCopy: true}
	w.regions.order = &order{m, m.agent, v, w.now}
	for _, c := range []*claimWatch{&m.agent.claims, &m.agent.copy.claims} {
		if c.epoch != e {
			*c = claimWatch{epoch: e}
		}
		c.question = &question{claim: cluster.ClaimEntry{Epoch: e, By: m.name}}
	}
	return true
}

// pursueOrder ends the command once both stores have answered. A store that is down need not.
func (w *World) pursueOrder() {
	r := w.regions.order
	if r == nil {
		return
	}
	m, inStore, inCopy := r.on, &r.agent.claims, &r.agent.copy.claims
	started := func(c *claimWatch) bool { return c.fence.Newest.Value().Kind == cluster.ClaimStart }
	silent := func(c *claimWatch) bool { return c.fence.Unanswered(nil, plan.ClaimSilence) }
	switch {
	case m.agent != r.agent, inStore.question == nil, inCopy.question == nil, w.now-r.since > askLimit, started(inStore), started(inCopy):
		w.logf("OPERATOR: the takeover fails")
	case (inStore.question.vetoed || inCopy.question.vetoed) && !r.verdict.OverrideVeto:
		w.logf("OPERATOR: the takeover is vetoed")
		w.reasons["takeover: vetoed"]++
	case inStore.question.vetoed, inCopy.question.vetoed, silent(inCopy) && (silent(inStore) || w.storeDown(m)):
		w.takeOver(m, r.verdict)
	default:
		return
	}
	w.regions.order, inStore.question, inCopy.question = nil, nil, nil
}

// takeOver writes the ledger, the authorization and last the takeover record. Each write may fail.
func (w *World) takeOver(m *machine, v cluster.Verdict) {
	o, lost, ok := w.preview(m)
	if !ok || o.Ledger.Charter.Value().Epoch != v.Epoch || !slices.Equal(lost, v.Lost) || w.mirror(m, o) != nil {
		return
	}
	w.removeSecondGroup() // it would act on the authorization
	s := w.copyOf(m)
	v.At = zeroTime.Add(w.now)
	if w.call(m, s, func() error { s.verdicts[v.Epoch] = v; return nil }) == nil {
		w.commitTakeover(m, v.Epoch, "takeover: recover --from-copy")
	}
}

func (w *World) commitTakeover(m *machine, e cluster.Epoch, reason string) {
	s, n := w.copyOf(m), m.disk.role.takeovers+1
	err := w.call(m, s, func() error {
		w.logf("OPERATOR: %s on %s, number %d", reason, m.name, n)
		w.reasons[reason]++
		w.removeSecondGroup()
		if n > s.takeover.Number {
			s.takeover = cluster.Takeover{Number: n, Epoch: e}
			w.overtakeLives(s)
		}
		return nil
	})
	if err == nil {
		w.follow(m)
	}
}

// swapStores is `quorate swap-stores`. It needs a quorum, and a copy that is current.
func (w *World) swapStores() {
	for _, m := range w.group(false) {
		if m.agent == nil || m.agent.frozen || m.paused || m.etcd == nil || !m.agent.seen.IsKeeper() || !w.usesCopy(m) {
			continue
		}
		if b, _ := w.copyOf(m).newestBackup(false); b.ClusterID == m.etcd.d.cluster && w.mirror(m, m.agent.seen) == nil {
			w.commitTakeover(m, plan.OwnCharter(m.agent.seen).Epoch, "takeover: swap-stores")
			return
		}
	}
}

// takeOverSomewhere tries the command on one machine after another, whether or not a quorum lives elsewhere.
func (w *World) takeOverSomewhere() {
	override := w.chance(0.15)
	for _, m := range w.some(0.8) {
		if w.orderTakeover(m, override) {
			return
		}
	}
}

func (w *World) recoverSomewhere() {
	for _, m := range w.some(0.6) {
		if w.recoverOn(m) {
			return
		}
	}
}

// recoverOn is `quorate recover --lost` in m's store, for the members that m does not hear.
func (w *World) recoverOn(m *machine) bool {
	if m.agent == nil || !m.agent.seen.Ledger.Charter.Known() || !w.reachesStore(m) {
		return false
	}
	o := m.agent.seen
	v := cluster.Verdict{Epoch: o.Ledger.Charter.Value().Epoch, By: "operator", Via: m.name, At: zeroTime.Add(w.now)}
	_, v.Lost = plan.AsTakenOver(o, plan.Ledger{}) // the members that do not respond with their data
	if s := plan.AtStake(o, v); !v.Stands() || s.Lives || s.Obstacle != "" {
		return false
	}
	w.logf("OPERATOR: recover on %s: epoch %d, lost %v", m.name, v.Epoch, v.Lost)
	w.home(m).verdicts[v.Epoch] = v
	return true
}
