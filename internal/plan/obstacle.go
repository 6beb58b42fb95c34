package plan

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// obstacle says why nothing would follow from the recovery authorization in o, or returns "".
// then is this node's decision with it.
func obstacle(o Observation, then Decision) string {
	if lock := o.Ledger.Lock.Value(); lock.Held(o.Now) {
		return "maintenance is paused by " + lock.Holder + " (" + lock.Reason + "), and no recovery starts during a pause: end it first, with `quorate resume --force`"
	}
	switch then.Code {
	case "recovery_vetoed", "log_still_shipping": // the command asks the members itself
	case "nonmember_has_data", "unlisted_node_has_data":
		return o.Self.Name + " would still " + then.Line()
	default:
		if then.Verb == VerbRefuse {
			return o.Self.Name + " would still " + then.Line()
		}
	}
	for _, r := range o.Reports {
		if r.Code == string(CodeRestoredByHand) {
			return r.Name + " would still " + r.Reason
		}
	}
	voters, lost, silent, survivors := census(o)
	// A member that responds says for itself what became of its disk, once it sees the authorization.
	silent = slices.DeleteFunc(silent, func(name string) bool {
		return slices.ContainsFunc(o.answers(), func(r cluster.Report) bool { return r.Name == name })
	})
	if len(silent) > 0 && voters-lost-len(silent) < cluster.Quorum(voters) {
		return "the recovery would wait for the unresponsive members " + join2(silent) + ": start them, or add them to --lost"
	}
	if len(survivors) > 0 && then.Code == "survivor_awaited" {
		if best := slices.MaxFunc(survivors, compareLogs); best.Disk.Space.Short() {
			if _, d, _ := backupInstead(o, best); d.Verb == VerbRefuse {
				return best.Name + " would still " + d.Line()
			}
		}
	}
	restores := len(survivors)+len(silent)+len(strayLearners(o)) == 0 && o.Disk.State == cluster.DiskEmpty && o.Settings.HasLedger() && o.View.Known()
	if empty, _ := emptyPeers(o); restores && len(empty) < cluster.Quorum(reseedSize(o)) {
		return fmt.Sprintf("a restore needs %d nodes with empty disks, and %d respond: start more, or restart the agents with a lower --size", cluster.Quorum(reseedSize(o)), len(empty))
	}
	return ""
}
