package sim

import (
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// decide is m's decision. The release before claims also started a disk that was behind once the
// founding wait had passed.
func decide(m *machine, o plan.Observation) plan.Decision {
	d := plan.Decide(o)
	if m.legacy && d.Code == "disk_behind" && o.Now.Sub(o.Self.Since) >= o.Settings.FoundingWait {
		o.Stored = cluster.Stored{}
		return plan.Decide(o)
	}
	return d
}

// observeAsLegacy removes what an agent of the release before claims does not know. Like that
// release, it then rewrites the stored member list only when the members change.
func observeAsLegacy(o *plan.Observation) {
	o.Fence, o.Process.Unled = plan.Fence{Legacy: true, Brief: true}, false
	for i := range o.Reports {
		o.Reports[i].Vetoes, o.Reports[i].Successor = false, cluster.Successor{}
	}
	if c := o.Ledger.Checkpoint.Value(); len(c.Vetoers) > 0 {
		c.Vetoers = nil
		o.Ledger.Checkpoint = cluster.Known(c)
	}
}

// changeRelease restarts m's agent as the release before claims, or as this one. etcd keeps running.
func (w *World) changeRelease(m *machine, legacy bool) {
	if m.legacy == legacy {
		return
	}
	w.logf("%s changes its release: legacy %v", m.name, legacy)
	if m.legacy = legacy; m.agent != nil {
		w.startAgent(m)
	}
}
