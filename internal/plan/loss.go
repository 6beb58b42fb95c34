package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Inheritance is how much of a disk's Raft log the current epoch was restored from.
type Inheritance struct {
	// Whole says that nothing is missing, or that an operator dropped the rest with a rewind.
	Whole bool
	// Rewound says that it is the latter.
	Rewound bool
	// Fatal is the entry before which the cluster was continued, if any. It is no lost write.
	Fatal cluster.FatalEntry
	// Unknown says that the point where the two diverge is not recorded.
	Unknown bool
	// LacksBase says that even the data from which the disk's epoch was restored may be missing.
	LacksBase bool
	// Term and Index are those of the last inherited entry. Revision is at most its revision.
	Term, Index uint64
	Revision    int64
}

// Lacks reports that the entry of the disk's log with this term and index was not inherited. A
// later term counts at any index: a survivor's log may end in entries that were never committed.
func (i Inheritance) Lacks(term, index uint64) bool {
	return !i.Whole && (index > i.Index || term > i.Term)
}

// Inherited follows the restore sources from the current epoch back to the disk's. charters are the
// known bootstrap records from the disk's epoch on. After a takeover, that epoch's record may be
// another one than the disk's. The two logs are then unrelated.
func Inherited(d cluster.Disk, current cluster.Epoch, charters []cluster.Charter) Inheritance {
	if slices.ContainsFunc(charters, func(c cluster.Charter) bool { return replaces(c, d.Stamp) }) || d.Epoch() > current {
		return Inheritance{Unknown: true, LacksBase: true}
	}
	for e := current; e > d.Epoch(); {
		i := slices.IndexFunc(charters, func(c cluster.Charter) bool { return c.Epoch == e })
		if i < 0 {
			return Inheritance{Unknown: true}
		}
		seed := charters[i].Seed
		from, known := sourceEpoch(charters[i])
		switch {
		case seed.Rewinds() && from <= d.Epoch():
			return Inheritance{Whole: true, Rewound: true}
		case !known:
			return Inheritance{Unknown: true}
		case from < d.Epoch():
			return Inheritance{LacksBase: !sameSource(d.Stamp.Charter.Seed, seed)}
		case from == d.Epoch():
			return inheritedFrom(seed, d)
		}
		e = min(from, e-1)
	}
	return Inheritance{Whole: !d.OffHistory, Unknown: d.OffHistory}
}

// StillValid returns the remembered bootstrap records, or none after another takeover. A takeover
// may use their epoch numbers again, with other restore sources.
func StillValid(remembered []cluster.Charter, current cluster.Charter) []cluster.Charter {
	if slices.ContainsFunc(remembered, func(c cluster.Charter) bool { return c.Place().InSameStore(current.Place()) }) {
		return remembered
	}
	return nil
}

// sameSource reports that later restores everything that earlier did.
func sameSource(earlier, later cluster.Seed) bool {
	sameBackup := earlier.Kind == cluster.SeedBackup && earlier.Backup == later.Backup && !later.Log.Before(earlier.Log)
	return sameBackup || earlier.Kind == cluster.SeedEmpty
}

// sourceEpoch returns the epoch whose data a bootstrap record restores; 0 for none.
func sourceEpoch(c cluster.Charter) (e cluster.Epoch, known bool) {
	switch c.Seed.Kind {
	case cluster.SeedEmpty:
		return 0, true
	case cluster.SeedSurvivor:
		return c.Epoch - 1, true
	}
	e = max(c.Seed.Epoch, c.Seed.Log.Epoch)
	if e == 0 && c.Seed.Rewinds() { // an earlier release's, to a snapshot: it excuses no loss before the epoch that it ended
		return c.Epoch - 1, true
	}
	return e, e > 0
}

// inheritedFrom compares a disk with a restore source of the same epoch.
func inheritedFrom(s cluster.Seed, d cluster.Disk) Inheritance {
	i := Inheritance{Term: s.Term, Index: s.Index, Revision: max(s.Revision, s.Log.Revision)}
	termOfEntry := s.Kind == cluster.SeedSurvivor // a snapshot has only its member's term
	if i.Fatal = s.Dropped(); i.Fatal.Index > 0 && !d.OffHistory && d.State == cluster.DiskData {
		return i
	}
	if s.Log.Index >= s.Index && s.Log.Number > 0 {
		i.Term, i.Index, termOfEntry = s.Log.Term, s.Log.Index, true
	}
	switch {
	case s.Kind == cluster.SeedSurvivor && s.Member == d.MemberID:
		return Inheritance{Whole: true}
	case s.Deadlock, d.OffHistory, i.Index == 0, d.State != cluster.DiskData:
		return Inheritance{Unknown: true}
	}
	// A later leader had every committed entry, so an older log's tail was never acknowledged.
	superseded := termOfEntry && d.Term < i.Term && d.Commit <= i.Index
	i.Whole = superseded || !i.Lacks(d.Term, d.Index)
	return i
}

// SalvageKept is how long a salvaged history is kept after its loss has been acknowledged.
const SalvageKept = 7 * 24 * time.Hour

// SpentSalvage returns the losses whose salvaged history this node may delete now. Members share
// histories, so every loss of that epoch must have been acknowledged for long enough.
func SpentSalvage(o Observation, losses []cluster.Loss) (spent []cluster.Loss) {
	if lock := o.Ledger.Lock; !o.IsKeeper() || lock.Unknown() || lock.Value().Held(o.Now) || o.Stored.Epoch != o.epoch() {
		return nil // without a backup of its own, the epoch may have to be restored from such a history again
	}
	for _, l := range losses {
		needed := slices.ContainsFunc(losses, func(other cluster.Loss) bool {
			return other.Epoch == l.Epoch && (other.AcknowledgedAt.IsZero() || o.Now.Sub(other.AcknowledgedAt) < SalvageKept)
		})
		if l.Salvage.History.Salvaged() && !needed {
			spent = append(spent, l)
		}
	}
	return spent
}
