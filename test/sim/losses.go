package sim

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// quarantined is a data directory that was set aside, with the agent's note on it.
type quarantined struct {
	*data
	fact         cluster.Disk
	charters     []cluster.Charter // the later ones that the agent has read
	checked      cluster.Epoch     // the newest that it was compared with
	rechecked    bool              // a takeover has replaced that epoch
	reported     bool
	acknowledged bool
}

// observeLosses compares quarantined data with each new epoch's restore source, as package losses does.
func (w *World) observeLosses(m *machine, o *plan.Observation) {
	current := o.Ledger.Charter.Value()
	for _, q := range m.disk.aside {
		if current.Epoch > 0 && plan.StillValid(q.charters, current) == nil {
			q.rechecked = q.rechecked || q.checked >= current.Epoch
			q.charters, q.checked = nil, 0
		}
		if q.checked < current.Epoch && !q.reported && q.stamp != nil && w.judged(m, 4) && w.readCharters(m, q, current) {
			q.checked = current.Epoch
			if q.reported = !m.legacy && q.lacked(plan.Inherited(q.fact, current.Epoch, q.charters)); q.reported {
				w.logf("%s: LOSS: its data of epoch %d may hold writes that epoch %d lacks", m.name, q.stamp.Epoch, current.Epoch)
				w.reasons["loss: reported"]++
				if q.rechecked {
					w.reasons[rareRecheckedLoss]++
				}
			}
			w.onLossCheck(m, q)
		}
		unchecked := q.checked < current.Epoch && !q.reported && q.stamp != nil
		o.Fence.HoldsLoss = o.Fence.HoldsLoss || unchecked || q.reported && !q.acknowledged
	}
}

// readCharters adds the bootstrap records up to the current one. It fails if one needs the store
// and the store does not answer.
func (w *World) readCharters(m *machine, q *quarantined, current cluster.Charter) bool {
	from := max(q.stamp.Epoch, q.checked) + 1
	if q.checked == 0 && current.Takeovers > q.stamp.Charter.Takeovers { // its own epoch may have been overtaken
		from = q.stamp.Epoch
	}
	for e := from; e < current.Epoch && w.settings.HasLedger(); e++ {
		if !w.storeAnswers(m) {
			return false
		}
		if all := w.home(m).charters; int(e) <= len(all) {
			q.charters = append(q.charters, all[e-1])
		}
	}
	q.charters = append(q.charters, current)
	return true
}

// lacked reports that the data has a write that was not inherited.
func (q *quarantined) lacked(kept plan.Inheritance) bool {
	for i, e := range q.log {
		if e.write != 0 && kept.Lacks(e.term, uint64(i+1)) {
			return true
		}
	}
	return kept.LacksBase && len(q.base) > 0
}

// acknowledgeLosses is `quorate acknowledge`. It reports whether a loss was open.
func (w *World) acknowledgeLosses() (open bool) {
	for _, m := range w.live {
		for _, q := range m.disk.aside {
			if q.reported && !q.acknowledged {
				w.logf("OPERATOR: acknowledges the loss on %s", m.name)
				w.reasons["operator: acknowledge"]++
				q.acknowledged, open = true, true
			}
		}
	}
	return open
}

// anyDecides reports that some agent's present decision has this code.
func (w *World) anyDecides(code plan.Code) bool {
	return slices.ContainsFunc(w.live, func(m *machine) bool { return m.agent != nil && m.agent.decision.Code == code })
}
