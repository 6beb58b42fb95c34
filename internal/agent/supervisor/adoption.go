package supervisor

import (
	"slices"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// adoptionFile holds an adoptionNote. With it, etcd gets its flags while the store is down or lost.
const adoptionFile = "adoption.json"

// adoptionNote is this node's copy of the cluster's newest Adoption.
type adoptionNote struct {
	cluster.Adoption
	// Unapplied says that the running etcd was started before this node knew the flags.
	Unapplied bool `json:"unapplied,omitempty"`
}

func (sv *Supervisor) recallAdoption() {
	var n adoptionNote
	if sv.Recall(adoptionFile, &n, "could not read the adopted cluster's settings; using those in the ledger") {
		sv.adopted.facts.shared, sv.adopted.saved = n, n
	}
}

// ObserveAdoption returns Observation.Adoption, and keeps it for the next start of etcd. It needs the ledger and the reports.
func (sv *Supervisor) ObserveAdoption(o plan.Observation) cluster.Adoption {
	a := &sv.adopted
	f := a.load()
	newest, before := plan.NewestAdoption(o, f.shared.Adoption), f.flags()
	if newest.Number > 0 {
		f.shared.Adoption = newest
	}
	f.shared.Unapplied = sv.proc != nil && !sv.foreign && (f.shared.Unapplied || !slices.Equal(before, f.flags()))
	a.store(f)
	if changed := !f.shared.Equal(a.saved.Adoption) || f.shared.Unapplied != a.saved.Unapplied; changed && !sv.ReadOnly {
		err := node.WriteJSON(sv.Path(adoptionFile), f.shared)
		if sv.WarnOnce("could not record the adopted cluster's settings", err); err == nil {
			a.saved = f.shared
		}
	}
	var lacking []string
	if f.shared.Unapplied {
		lacking = etcd.Shown(sv.Etcd, etcd.Wanted(sv.Etcd, f.flags()))
	}
	sv.Notice("unapplied", listed("etcd gets these settings of the adopted etcd at its next start: %s; `quorate roll` applies them now", lacking))
	return newest
}

// sharedFlags are the flags that the cluster has recorded for any member.
func (f adoptedFacts) sharedFlags() []string {
	if f.shared.Identity == f.charter.Identity() && len(f.shared.EtcdFlags) > 0 {
		return f.shared.EtcdFlags
	}
	return f.charter.EtcdFlags
}

// runningFlags is flags for the etcd that runs now.
func (f adoptedFacts) runningFlags() []string {
	if f.shared.Unapplied {
		f.shared = adoptionNote{}
	}
	return f.flags()
}
