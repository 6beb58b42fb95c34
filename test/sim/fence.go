package sim

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// fenceTick is what an agent does beside its main loop, so also during a long step.
func (w *World) fenceTick(m *machine) {
	a := m.agent
	if a == nil || a.frozen || m.paused || m.legacy || a.report == nil {
		return
	}
	w.pollClaims(m, w.storeClaims(m))
	if w.regions != nil && w.copyTick(m) {
		return
	}
	if s := m.stamp(); s != nil && (s.Epoch < w.truth.epoch || w.regions != nil) && w.now-a.calledAt >= time.Second { // otherwise no report has news
		a.calledAt = w.now
		for _, other := range w.live {
			switch b := other.agent; {
			case other == m || b == nil || b.report == nil || b.frozen || !w.linked(layerAgent, m, other) || !w.acquainted(m, other):
			case w.chance(w.faults.reportLost):
				m.paths.noNews = w.now
			default:
				w.hearOfEpoch(m, *b.report)
			}
		}
	}
	if p := m.etcd; p != nil && !p.foreign && m.successor().Epoch > 0 {
		w.logf("%s: etcd is stopped: %s reports epoch %d", m.name, m.successor().By, m.successor().Epoch)
		w.reasons["fence: etcd is stopped off the main loop"]++
		w.kill(m)
	}
}

// hearOfEpoch records a later epoch that a report names, unless the store refutes it.
func (w *World) hearOfEpoch(m *machine, r cluster.Report) {
	later, told := plan.LaterEpoch(m.stamp(), r)
	if !told || m.successor().Epoch > 0 {
		return
	}
	m.disk.successor = later
	if s := w.judgeOf(m, later); w.settings.HasLedger() && w.answers(m, s) {
		w.checkNextEpoch(m, s)
	} else {
		w.reasons["fence: told by an agent, without the store"]++
	}
}

// checkNextEpoch is a successful read of the bootstrap record after that of m's data.
// Only the store that would hold that record can refute it.
func (w *World) checkNextEpoch(m *machine, s *store) {
	c := s.newestCharter()
	if s != w.home(m) && m.agent.seen.Copy.Overtakes(c.Place()) {
		return
	}
	if later, found := plan.LaterEpoch(m.stamp(), cluster.Report{Name: "the store", Charter: &c}); found || s == w.judgeOf(m, m.successor()) {
		m.disk.successor = later
	}
}

func (w *World) observeSuccessor(m *machine, o *plan.Observation) {
	if m.legacy {
		return
	}
	for _, r := range o.Reports {
		w.hearOfEpoch(m, r)
	}
	o.Successor = m.successor()
	o.ToldOver = o.Successor.By
}

// successor is the later epoch that m knows of, as long as it still has data from before it.
func (m *machine) successor() cluster.Successor {
	if s := m.stamp(); s != nil && s.Epoch < m.disk.successor.Epoch {
		return m.disk.successor
	}
	return cluster.Successor{}
}

func (m *machine) stamp() *cluster.Stamp {
	if d := m.disk.data; d != nil {
		return d.stamp
	}
	return nil
}
