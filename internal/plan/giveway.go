package plan

import "time"

// testSpace is what a restore test needs beyond the database's size, with some log.
const testSpace = 256 << 20

// StoreRoom is the space on a directory store's file system. Total is 0 for a bucket, and if it is unknown.
type StoreRoom struct {
	Total, Free int64 // bytes; Free is beyond etcd's reserve, and may be negative
	HoldsEtcd   bool
	FewInodes   bool
}

// StoreSpace is what is known of the space in one store.
type StoreSpace struct {
	Room StoreRoom
	// Refused says that the store has refused a write for lack of space, and TestRefused that
	// this node's restore test has met etcd's reserve.
	Refused, TestRefused bool
	Snapshot, Database   int64     // their sizes
	Settles              time.Time // until then, the effect of the last step may not show
	Expired              int64     // what this run has pruned
	Spare                int64     // what the whole window would free, from UpkeepSurveyed on
}

// Shortage is why the window gives way.
type Shortage string

// The kinds of shortage.
const (
	NoShortage  Shortage = ""
	DiskIsTight Shortage = "the store is about to fill its file system"
	StoreIsFull Shortage = "the store has refused a write for lack of space"
	TestIsTight Shortage = "the store has taken the space of the restore test"
)

// Shortage returns NoShortage also during the pause after a step.
func (s StoreSpace) Shortage(now time.Time) Shortage {
	switch {
	case now.Before(s.Settles):
		return NoShortage
	case s.isTight(0):
		return DiskIsTight
	case s.Refused:
		return StoreIsFull
	case s.Room.HoldsEtcd && s.TestRefused && s.Room.Free < s.Database+testSpace:
		return TestIsTight
	}
	return NoShortage
}

func (s StoreSpace) isShort(now time.Time) bool { return s.Shortage(now) != NoShortage }

// isTight reports that two snapshots, a pack and some log would not fit after so many bytes are freed.
func (s StoreSpace) isTight(freed int64) bool {
	return s.Room.Total > 0 && (s.Room.FewInodes || s.Room.Free+freed < 2*s.Snapshot+s.margin())
}

func (s StoreSpace) margin() int64 { return min(s.Room.Total/10, 128<<20) }

// giveWay decides whether the window is shortened by a step.
func (f UpkeepFacts) giveWay() Upkeep {
	wait := func(why string) Upkeep { return Upkeep{Action: UpkeepWait, Reason: why} }
	s, lack := f.Space, f.Space.Shortage(f.Now)
	shorten := Upkeep{Action: UpkeepShorten, Reason: string(lack), Want: 1} // a file system is measured again after the smallest step
	if lack == StoreIsFull {
		shorten.Want = max(s.Snapshot, 1)
	}
	urgent := s.Room.FewInodes || s.Room.Free < s.Snapshot+s.margin()/4
	switch {
	case f.Policy.Window <= 0, lack == NoShortage:
		return wait("the window need not give way")
	case lack == StoreIsFull && s.Expired >= shorten.Want:
		return wait("pruning has freed enough")
	case f.Run.Stage == UpkeepPruned:
		return shorten
	case s.Spare == 0:
		return wait("the window holds nothing that may be deleted")
	case lack == TestIsTight && s.Room.Free+s.Spare < s.Database+testSpace, lack == DiskIsTight && !urgent && s.isTight(s.Spare):
		return wait("the whole window would not free enough")
	}
	return shorten
}
