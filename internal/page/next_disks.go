package page

import (
	"regexp"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/human"
)

// copiesAwaitStore is the next step for disks that look like copies while the store is failing.
func copiesAwaitStore(s control.Status) []Action {
	all := []Action{{Text: "Restore access to the store. The disks are moved, copied or reverted, and the agents must ask through it whether the original members still run."}}
	if s.Stores != nil && strings.Contains(s.Store, "--from-copy") {
		all = append(all, Action{Command: "quorate recover --from-copy --wait", Text: "Only if the cluster's store is permanently lost, take over from the second store. The command asks first:"})
	}
	for _, n := range s.Nodes {
		if m := plannedLost.FindStringSubmatch(n.Doing); m != nil && n.Code == plan.CodeCopiesAwaitStore {
			return append(all, Action{Command: "quorate recover --lost " + human.ShellWord(m[1]) + " --wait",
				Text: "Only if the data was moved and the original members will never come back, start etcd without the store. " +
					"If they still run, as in a drill, this makes two clusters that accept different writes. The command asks first:"})
		}
	}
	return all
}

// diskFull matches the errors of a full disk, also those of earlier releases' restores.
var diskFull = regexp.MustCompile(`no space left on device|disk quota exceeded|MiB free and \d+ MiB are needed`)

// holdsUpRecovery reports that the node lacks the space to begin a new epoch.
func holdsUpRecovery(n control.Node) bool {
	restores := decides(n, plan.VerbRecover) || decides(n, plan.VerbFound)
	return n.Code == plan.CodeNoSpaceToRecover || n.Code == plan.CodeNoSpaceToRestore || restores && diskFull.MatchString(n.Error)
}

// freeSpace is the next step while a recovery is held up by a full disk.
func freeSpace(s control.Status) []Action {
	var all []Action
	if who := labels(s, control.Node.Unresponsive); who != "" && labels(s, func(n control.Node) bool { return n.Code == plan.CodeNoSpaceToRecover }) != "" {
		all = append(all, Action{Text: "If you can, bring back " + who + " with the data on disk. The epoch has not ended, so the cluster then resumes by itself."})
	}
	return append(all, Action{Text: "Free space on the data volume of " + labels(s, holdsUpRecovery) + ", enlarge it, or move the data directory to a larger one. " +
		"Status shows how much is needed. Keep etcd's data, and quarantined data that may hold the last writes. The agent then continues by itself."})
}
