package status

import "github.com/quorate/quorate/internal/plan"

// copiesAwaitStore is the next step for disks that look like copies while the store is failing.
func copiesAwaitStore(s Status) []Action {
	all := []Action{say("Restore access to the store. The disks are moved, copied or reverted, and the agents must ask through it whether the original members still run.")}
	if s.Find(CodeStoreFailing).Variant == onlyCopyLeft {
		all = append(all, risky("Only if the cluster's store is permanently lost, take over from the second store. The command asks first:", fromCopyCommand))
	}
	return append(all, s.asOffered(plan.CodeCopiesAwaitStore, "Only if the data was moved and the original members will never come back, start etcd without the store. "+
		"If they still run, as in a drill, this makes two clusters that accept different writes. The command asks first:")...)
}

func (n Node) restores() bool { return n.decides(plan.VerbRecover) || n.decides(plan.VerbFound) }

// holdsUpRecovery reports that the node lacks the space to begin a new epoch.
func holdsUpRecovery(n Node) bool {
	return n.Code == plan.CodeNoSpaceToRecover || n.Code == plan.CodeNoSpaceToRestore || n.restores() && isDiskFull(n.Error)
}

// freeSpace is the next step while a recovery is held up by a full disk.
func freeSpace(s Status) []Action {
	var all []Action
	if who := s.who(Node.Unresponsive); who != "" && s.isDeciding(plan.CodeNoSpaceToRecover) {
		all = append(all, Action{Text: "If you can, bring back " + who + " with the data on disk. The epoch has not ended, so the cluster then resumes by itself."})
	}
	return append(all, Action{Text: "Free space on the data volume of " + s.who(holdsUpRecovery) + ", enlarge it, or move the data directory to a larger one. " +
		"Status shows how much is needed. Keep etcd's data, and quarantined data that may hold the last writes. The agent then continues by itself."})
}
