package sim

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// logWatch is what an agent has seen of the stored log's end.
type logWatch struct {
	epoch cluster.Epoch
	end   int
	since time.Time // zero: it is not watching, or the last check failed
	grew  time.Time
}

// shipLog moves the stored log's end. Only the end is modelled: restores use snapshots. In other
// profiles the log never grows, and the invariants must hold without that evidence.
func (w *World) shipLog(p *proc) {
	if w.regions != nil {
		return // see shipToBoth
	}
	if a := p.m.agent; w.profile.shipsLog && a != nil && !a.frozen && p.d.stamp != nil && w.reachesStore(p.m) {
		w.store.logEnd[p.d.stamp.Epoch] = p.d.applied
	}
}

// watchLog measures Ledger.Still and Ledger.Grew.
func (w *World) watchLog(m *machine, o *plan.Observation) {
	l, e := &m.agent.log, o.Ledger.Charter.Value().Epoch
	if l.epoch != e || !l.grew.IsZero() && plan.SeesQuorumOf(*o, e) {
		*l = logWatch{epoch: e}
	}
	end := w.home(m).logEnd[e]
	switch {
	case !w.reachesStore(m) || !m.agent.claims.intent.Claiming || !plan.WatchesLog(*o):
		l.since = time.Time{}
	case l.since.IsZero():
		l.since, l.end = o.Now, end
	case end != l.end:
		l.since, l.end, l.grew = o.Now, end, o.Now
	default:
		o.Ledger.Still = o.Now.Sub(l.since)
	}
	o.Ledger.Grew = l.grew
}
