package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// LogRetention says which part of the stored log stays. An epoch that is in
// From keeps what comes after that raft index; one below Drop goes whole; any
// other keeps all.
type LogRetention struct {
	From map[cluster.Epoch]uint64
	Drop cluster.Epoch

	histories map[cluster.Epoch][]cluster.History // those with a kept backup, newest first
}

// Of returns the index after which a history's log stays, or that all of it goes. From applies
// to an epoch's newest history. An abandoned one stays whole while it has a backup.
func (r LogRetention) Of(e cluster.Epoch, h cluster.History) (from uint64, drop bool) {
	kept := r.histories[e]
	switch {
	case len(kept) == 0:
		return 0, e < r.Drop
	case h == kept[0]:
		return r.From[e], false
	}
	return 0, h < kept[0] && !slices.Contains(kept, h)
}

// RetainLog decides how much of the log stays, given the backups that stay. The
// log from the oldest of the newest policy.Last on is kept, so that any moment
// since then can be restored, and from the newest proven one on: each node remembers
// what it has proven last, and the log behind the oldest of these would only grow. Of
// an epoch before the newest its last backup keeps its log. Without a backup nothing
// goes; and what is kept depends on no clock.
func RetainLog(kept []cluster.Backup, policy Retention, proven ...string) LogRetention {
	r := LogRetention{From: map[cluster.Epoch]uint64{}, histories: map[cluster.Epoch][]cluster.History{}}
	anyProven := false
	for i, b := range newestFirst(kept) {
		r.histories[b.Epoch] = append(r.histories[b.Epoch], b.History)
		if b.History != r.histories[b.Epoch][0] {
			continue
		}
		newestProven := !anyProven && slices.Contains(proven, b.Key)
		anyProven = anyProven || newestProven
		index, seen := r.From[b.Epoch]
		if !seen || (i < max(policy.Last, 1) || newestProven) && b.Index < index {
			r.From[b.Epoch] = b.Index
		}
		r.Drop = b.Epoch // ends with the oldest that is kept
	}
	return r
}

// Unpruned returns why the stored log grows without limit, and the remedy, or "". The log after
// the last restore-tested backup is kept, which is a fault once two tests in a row are overdue.
func Unpruned(kept []cluster.Backup, policy Retention, testEvery time.Duration, proven ...string) string {
	all := newestFirst(kept)
	i := slices.IndexFunc(all, func(b cluster.Backup) bool { return slices.Contains(proven, b.Key) })
	if testEvery <= 0 || i < max(policy.Last, 1) {
		return ""
	}
	if all[i].Epoch != all[0].Epoch || all[i].History != all[0].History || all[0].At.Sub(all[i].At) <= 3*testEvery {
		return ""
	}
	return "the stored log is not pruned, because no restore test has passed since the backup of " + all[i].At.UTC().Format(time.RFC3339)
}
