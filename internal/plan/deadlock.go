package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Reverted disks can commit other entries than a member that was away. If each side then needs the
// other for a quorum, none ever forms, although every member responds. Reports do not show that for
// certain: a blocked peer port looks the same. So only an operator ends such an epoch.

// CodeDeadlocked is the reason of a wait for a quorum that should have formed long ago.
const CodeDeadlocked Code = "members_deadlocked"

// deadlockAfter is how long the members must have responded without a quorum.
const deadlockAfter = time.Minute

// allRespond reports that several members respond with their data, and that the rest are lost.
// Damaged and moved members have their own remedies, and one that is still loading has not responded yet.
func allRespond(o Observation) bool {
	if o.Ledger.Checkpoint.Unknown() {
		return false
	}
	voters, _, silent, survivors := census(o)
	return voters > 1 && len(survivors) > 1 && len(silent) == 0 && !Scattered(o) &&
		!slices.ContainsFunc(survivors, func(r cluster.Report) bool { return r.Care.Loading }) &&
		!o.lastMembers().any(func(m lastMember) bool { return m.disk == diskDamaged })
}

func highestCommit(o Observation) (commit uint64) {
	_, _, _, survivors := census(o)
	for _, r := range survivors {
		commit = max(commit, r.Disk.Commit)
	}
	return commit
}

func deadlocked(o Observation) bool {
	return sinceOrZero(o.Now, o.Sight.GatheredAt) >= deadlockAfter && !o.quorumLives() && allRespond(o)
}

// awaitsDeadlockOrder reports that only a new order can end a deadlock.
func awaitsDeadlockOrder(o Observation) bool {
	if !deadlocked(o) {
		return false
	}
	voters, lost, _, _ := census(o)
	return voters-lost >= cluster.Quorum(voters)
}

// deadlockCommand declares every member lost but the one with the newest log.
func deadlockCommand(o Observation) recoverCommand {
	_, _, _, survivors := census(o)
	newest := slices.MaxFunc(survivors, compareLogs)
	return o.lastMembers().labels(func(m lastMember) bool { return !m.holds() || m.holder.PeerURL != newest.PeerURL })
}

// EndsDeadlock reports that declaring these members lost gives up logs that may conflict with the newest.
func EndsDeadlock(o Observation, lost []string) bool {
	return deadlocked(o) && o.lastMembers().any(func(m lastMember) bool { return m.holds() && slices.Contains(lost, m.Label()) })
}
