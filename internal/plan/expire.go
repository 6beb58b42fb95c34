package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// StoredChain is one chain of the stored log.
type StoredChain struct {
	Epoch       cluster.Epoch
	Number      int
	First, Last uint64 // Raft indexes; 0 if that end could not be read
	Size        int64  // bytes
}

// backupLine is one history of one epoch.
type backupLine struct {
	epoch   cluster.Epoch
	history cluster.History
}

func lineOfBackup(b cluster.Backup) backupLine { return backupLine{b.Epoch, b.History} }

func (c StoredChain) line() backupLine { return backupLine{c.Epoch, cluster.HistoryOf(c.Number)} }

// Inventory is what one store holds.
type Inventory struct {
	Now       time.Time
	Snapshots []cluster.Backup // the usable ones
	// Unread are the snapshots whose manifests cannot be used now, with what their keys tell.
	Unread []cluster.Backup
	Chains []StoredChain // oldest first
	Pinned []string      // keys of the snapshots that stay whatever the policy
	Tested []string      // keys of restore-tested snapshots; the newest keeps its log
	// Starts are the keys of the snapshots that no earlier one leads to, as after a lost segment.
	Starts []string
	// Spacing and Floor make the window give up space; see WindowStep. Spacing is the least time between its
	// snapshots. Floor, if it has a key, is the snapshot before which it keeps nothing.
	Spacing time.Duration
	Floor   cluster.Backup
}

// Expiry is what retention deletes from a store.
type Expiry struct {
	Snapshots []cluster.Backup // oldest first
	Chains    []ChainExpiry    // one for each of Inventory.Chains
}

// ChainExpiry is how much of a chain goes. The zero value keeps it all.
type ChainExpiry struct {
	Whole   bool
	Through uint64 // the last Raft index that is not needed
}

// Expire is the one retention rule, for the agent's stores and for `backup prune`. It keeps what Retain
// and RetainLog keep, what the window needs, and named snapshots, which hold no log.
func Expire(in Inventory, policy Retention) Expiry {
	e := expire(in, policy)
	if len(in.Unread) == 0 {
		return e
	}
	// An unread snapshot replaces no other, but keeps the log that it would keep if it were read.
	in.Snapshots = slices.Concat(in.Snapshots, standIns(in))
	for i, c := range expire(in, policy).Chains {
		switch was := e.Chains[i]; {
		case was.Whole:
			e.Chains[i] = c
		case !c.Whole:
			e.Chains[i].Through = min(was.Through, c.Through)
		}
	}
	return e
}

// standIns gives each unread snapshot a lower bound of its Raft index.
func standIns(in Inventory) []cluster.Backup {
	all := slices.Clone(in.Unread)
	for i, u := range all {
		for _, b := range in.Snapshots {
			if lineOfBackup(b) == lineOfBackup(u) && b.Revision < u.Revision {
				all[i].Index = max(all[i].Index, b.Index)
			}
		}
	}
	return all
}

func expire(in Inventory, policy Retention) (e Expiry) {
	needed := windowNeeds(in, policy.Window)
	pinned := slices.Clone(in.Pinned)
	for _, b := range needed {
		pinned = append(pinned, b.Key)
	}
	gone := map[string]bool{}
	for _, b := range Retain(in.Snapshots, policy, in.Now, pinned...) {
		if gone[b.Key] = true; b.Name == "" {
			e.Snapshots = append(e.Snapshots, b)
		}
	}
	kept := slices.DeleteFunc(newestFirst(in.Snapshots), func(b cluster.Backup) bool { return gone[b.Key] })
	log := RetainLog(kept, policy, in.Tested...)
	for i, c := range in.Chains {
		var x ChainExpiry
		if x.Through, x.Whole = log.Of(c.Epoch, c.line().history); policy.Window > 0 && !x.Whole {
			x = x.inWindow(c.line(), kept, needed)
		}
		continues := func(later StoredChain) bool { return later.line() == c.line() && later.Last >= c.Last }
		if c.Last > 0 && c.Last < x.Through && slices.ContainsFunc(in.Chains[i+1:], continues) {
			x = ChainExpiry{Whole: true} // only a history's last chain says where its log ends
		}
		e.Chains = append(e.Chains, x)
	}
	return e
}

// inWindow extends a history's log to the snapshots that the window needs. RetainLog leaves some former
// histories whole. With a window that is days of log, so what no snapshot leads to goes. kept is newest first.
func (x ChainExpiry) inWindow(l backupLine, kept, needed []cluster.Backup) ChainExpiry {
	from := needed
	if x.Through == 0 {
		i := slices.IndexFunc(kept, func(b cluster.Backup) bool { return lineOfBackup(b) == l })
		if i < 0 {
			return ChainExpiry{Whole: len(kept) > 0 && l.epoch < kept[0].Epoch}
		}
		x.Through, from = kept[i].Index, kept
	}
	for _, b := range from {
		if lineOfBackup(b) == l {
			x.Through = min(x.Through, b.Index)
		}
	}
	return x
}

// Dispensable returns the snapshots that Expire may delete, depending on the stored log.
func Dispensable(all []cluster.Backup, policy Retention, now time.Time) []cluster.Backup {
	var pinned []string
	within := inWindow(Inventory{Snapshots: all, Now: now}, policy.Window)
	for i, b := range within {
		if isMilestone(within, i, policy.Window) {
			pinned = append(pinned, b.Key)
		}
	}
	return slices.DeleteFunc(Retain(all, policy, now, pinned...), func(b cluster.Backup) bool { return b.Name != "" })
}
