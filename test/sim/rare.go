package sim

import (
	"reflect"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// Situations that few schedules reach, as keys of Result.Reasons. TestRareSchedules has a seed for each.
const (
	rareAdoptedGivenUp   = "rare: an operator gives up an adopted member on its own machine"
	rareReplacedOnTrial  = "rare: a member is replaced before its upgrade is healthy"
	rareLateMember       = "rare: a late initial member waits to learn that the others run an older etcd"
	rareOnlyVoter        = "rare: the only voter restarts after a recovery"
	rareWriteAfterRecord = "rare: a survivor gets a write after the bootstrap record"
	rareLateBackup       = "rare: a backup arrives while an earlier release recovers"
	rareRecheckedLoss    = "rare: a takeover replaces the epoch that had the quarantined writes"
	rareLaggingBackup    = "rare: a reverted member takes a backup while it catches up"
	rareNewestRevert     = "rare: all disks are reverted, and one waits for another that has more"
)

// noteRare counts the rare decisions. Their codes are common, so it checks that d depends on the
// rare fact. It must run before d replaces the agent's last decision.
func (w *World) noteRare(m *machine, o plan.Observation, d plan.Decision) {
	const missing = "adopted_data_missing"
	switch {
	case m.agent.decision.Code == missing && d.Code != missing:
		if o.Ledger.Verdict = cluster.Absent[cluster.Verdict](); plan.Decide(o).Code == missing {
			w.reasons[rareAdoptedGivenUp]++
		}
	case m.agent.decision.Code == "startup_survey" && d.Code == "start_initial_member":
		o.Reports = slices.Clone(o.Reports)
		for i := range o.Reports {
			o.Reports[i].Etcd.Version, o.Reports[i].LastEtcd = "", cluster.Version{}
		}
		if !reflect.DeepEqual(decide(m, o).Steps, d.Steps) {
			w.reasons[rareLateMember]++
		}
	case d.Code == "reverted_awaits_leader":
		if !slices.ContainsFunc(w.live, func(x *machine) bool { return !x.disk.reverted }) {
			w.reasons[rareNewestRevert]++
		}
	}
}
