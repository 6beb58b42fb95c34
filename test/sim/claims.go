package sim

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// claim stands in for package fence, because the planner begins no epoch without an unanswered
// claim. Only its own agent sees it, so no member vetoes it, and the stored log never grows.
// The invariants must hold without either safeguard.
type claim struct {
	entry cluster.ClaimEntry
	since time.Duration
}

// observeClaim posts the claim that the planner wants. A failed request starts the wait again.
func (w *World) observeClaim(m *machine, o *plan.Observation) {
	c, epoch := &m.agent.claim, o.Ledger.Charter.Value().Epoch
	serves := o.Etcd.Value().HasQuorum() && o.Disk.Epoch() == epoch // saves asking the planner
	if serves || !w.settings.HasLedger() || !plan.IntentOf(*o).Claiming || !w.storeAnswers(m) {
		*c = claim{}
		return
	}
	o.Fence.Newest = cluster.Absent[cluster.ClaimEntry]()
	if c.entry.Kind != "" && c.entry.Epoch == epoch {
		o.Fence.Newest, o.Fence.Silence = cluster.Known(c.entry), w.now-c.since
		o.Ledger.Still = o.Fence.Silence
	}
	if e, wanted := plan.WantedClaim(*o); wanted {
		*c = claim{e, w.now}
	}
}

// voterOfUnknownRelease reports that recovery waits for an operator because the leader's agent
// stored a voter whose agent it never heard. That voter may run a release that cannot veto.
func (w *World) voterOfUnknownRelease() bool {
	list := w.store.checkpoints[cluster.Epoch(len(w.store.charters))]
	return len(list.Vetoers) > 0 &&
		slices.ContainsFunc(cluster.Voters(list.Members), func(m cluster.Member) bool { return !slices.Contains(list.Vetoers, m.Label()) }) &&
		slices.ContainsFunc(w.live, func(m *machine) bool { return m.decides("claim_unanswerable") })
}

func (m *machine) decides(code plan.Code) bool {
	return m.agent != nil && m.agent.decision.Code == code
}
