package status

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// afterLostWrites gives the commands for each loss that is in the store.
func afterLostWrites(s Status, _ Finding) []Action {
	writes := slice.Where(s.Losses, func(l cluster.Loss) bool { return !l.ByOwner })
	look := slices.Concat(slice.Map(writes, lookAtLoss)...)
	read := Action{Text: "Put back the keys that you need. This page of the manual shows how:", Command: "quorate manual lost-writes"}
	if look == nil {
		read.Text = "Read the lost keys from the copy named above, and put back those that you need. This page of the manual shows how:"
	}
	all := append(look, read)
	for _, l := range slice.Where(writes, cluster.Loss.IsAbandonedHistory) {
		all = append(all, Action{Text: "Or, instead of single keys, go back to the whole backup. That undoes all writes since the rollback. The command asks first:",
			Command: "quorate rewind --at " + l.Path, Risky: true, needsQuorum: true})
	}
	return append(all, acknowledge("Only when you need no more of those writes, acknowledge the loss. That clears this finding:"))
}

func lookAtLoss(l cluster.Loss) []Action {
	switch at := l.Salvage.At; {
	case l.Salvage.Logged:
		return []Action{{Text: "List the lost writes:", Command: "quorate data log --to " + at, Local: true}}
	case at != "", l.IsAbandonedHistory():
		return []Action{{Text: "See how that backup differs from the cluster's data:", Command: "quorate data diff --from " + cmp.Or(at, l.Path), Local: true}}
	}
	return nil
}

// afterDataLoss gives the command that brings back the last good backup.
func afterDataLoss(s Status, _ Finding) []Action {
	loss, _ := cluster.LostData(s.Losses)
	at := " --at " + cmp.Or(loss.Path, "POINT")
	back := Action{Text: "Restore the last good backup. Run this on one member: it says how to stop etcd, asks before it changes anything, " +
		"and prints the command for the other members.", Command: "quorate restore --in-place" + at, Local: true}
	if !s.BackupOnly {
		back = Action{Text: "Take the cluster back to the last good backup:", Command: "quorate rewind" + at, needsQuorum: true}
	}
	return []Action{back, acknowledge("Only when etcd has the right data, acknowledge the loss:")}
}
