package sim

import (
	"slices"
	"time"
)

// excused ends a run in a case that the design accepts, and after which the rules mean nothing.
type excused struct{ reason string }

// regionsSettle is rule 10. The operator does what the agents ask for, after they have had time to do without.
func (w *World) regionsSettle() {
	const patience, limit = 40 * time.Second, 8 * time.Minute
	why := ""
	for start, spoken := w.now, w.now; w.now-start < limit; {
		acks := w.truth.acks
		for range 40 {
			w.pass()
			if w.chance(0.5) {
				w.clientWrites()
			}
		}
		if why = w.regionsNotWell(); why == "" && w.truth.acks > acks {
			w.logf("all is well")
			w.losesNothingSilently(w.procs()[slices.IndexFunc(w.procs(), func(p *proc) bool { return p.leads })].d)
			return
		}
		if w.now-spoken > patience {
			w.logf("not well: %s", why)
			w.helpRegions()
			spoken = w.now
		}
	}
	w.fail("rule 10: not well %s after the faults ended: %s; %s", limit, why, w.doing())
}

func (w *World) regionsNotWell() string {
	s := w.current()
	c := s.charter().Value()
	w.truth.epoch, w.truth.charters[c.Epoch] = c.Epoch, c
	for _, m := range w.live {
		switch {
		case w.home(m) != s:
			return m.name + " uses the former store"
		case m.stamp() != nil && m.stamp().Charter.Nonce != c.Nonce:
			return m.name + " has data of another epoch"
		case w.copyFailing(m) != "":
			return m.name + " cannot use the copy: " + w.copyFailing(m)
		}
	}
	if b, _ := w.otherThan(s).newestBackup(false); b.ClusterID != clusterIDOf(c) {
		return "the copy has no backup of the current epoch"
	}
	return w.notWell()
}

// helpRegions does one thing that an agent's message asks for.
func (w *World) helpRegions() {
	s := w.current()
	_, lost := w.lostMajority()
	switch {
	case w.anyDecides("epoch_overtaken"):
		for _, m := range w.live {
			if m.agent.decision.Code == "epoch_overtaken" {
				w.reasons["operator: empties an overtaken data directory"]++
				w.wipe(m)
			}
		}
	case w.anyDecides("loss_unacknowledged") && w.acknowledgeLosses():
	case len(s.charters) == 0:
		w.takeOverSomewhere()
	case lost && !s.verdicts[w.truth.epoch].Stands(), lost && s.verdicts[w.truth.epoch].At.Before(zeroTime.Add(w.now-time.Minute)):
		w.operate()
	case slices.ContainsFunc(w.live, func(m *machine) bool { return w.home(m) == s && m.copyConflict() != "" }):
		w.reasons["operator: empties a copy that holds another epoch"]++
		w.emptyStore(w.otherThan(s))
	case !w.source.authoritative:
		w.tidy()
	}
}
