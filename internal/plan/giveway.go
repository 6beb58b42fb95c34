package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// windowParts is how many days a shortage that never ends takes to delete the window.
const windowParts = 7

// giveWay decides whether the window gives up space, and by which step. Status quotes the reason for a wait.
func (f UpkeepFacts) giveWay() Upkeep {
	wait := func(why string) Upkeep { return Upkeep{Action: UpkeepWait, Reason: why} }
	s := f.Space
	needs := s.lastingNeeds(f.Now)
	switch {
	case !s.IsShort():
		return wait("there is enough space")
	case len(needs) == 0 && s.mayCountLate(f.Now):
		return wait("the store may not have counted the last deletion yet")
	case len(needs) == 0:
		return wait("the shortage has not lasted ten minutes")
	}
	enough, why := s.stepFor(needs)
	if enough < 0 {
		return wait("deleting the whole window would not end the shortage")
	}
	for i := enough; i >= 0; i-- {
		if f.mayLose(i) {
			return Upkeep{Action: UpkeepShorten, Reason: why, Step: s.Steps[i]}
		}
	}
	return wait("at most a seventh of the window is deleted in a day")
}

// stepFor returns the smallest step that meets every need that can be met, or -1 if none can.
func (s StoreSpace) stepFor(needs []spaceNeed) (step int, why string) {
	step = -1
	for _, need := range needs {
		meets := func(w WindowStep) bool { return w.Bytes >= need.bytes && w.Objects >= need.inodes }
		i := slices.IndexFunc(s.Steps, meets)
		if need.onlyKeepsSize && i >= 0 && s.Steps[i].Lost > 0 && s.Steps[i].Bytes > need.bytes {
			i--
		}
		if i > step && s.whole().Bytes >= need.bytesNow {
			step, why = i, need.why
		}
	}
	return step, why
}

// mayLose limits the loss while writes fail, because nothing then shows that a deletion helps. If the
// snapshots are too far apart for that limit, the time between two of them goes once a day.
func (f UpkeepFacts) mayLose(i int) bool {
	s, step := f.Space, f.Space.Steps[i]
	writesFail := s.HasStopped() || s.Packs.Any() || s.Disk.Free < 0
	if !writesFail || step.Lost == 0 {
		return true
	}
	today := s.lostToday(f.Now)
	limit := dailyLimit(f.Policy.Window, today+step.Of)
	besides := today // what goes besides the last stretch of this step
	if i > 0 {
		besides += s.Steps[i-1].Lost
	}
	isOneStretch := besides <= limit/24 // a few minutes before it, as in a new cluster, must not stop backups for a day
	return today+step.Lost <= limit || isOneStretch
}

// dailyLimit is a seventh of the window, or of the time that it holds if that is less.
func dailyLimit(window, held time.Duration) time.Duration { return min(window, held) / windowParts }

// lostToday adds up the last day's shortenings since the store last took a snapshot.
func (s StoreSpace) lostToday(now time.Time) (lost time.Duration) {
	for _, made := range s.Shortenings {
		if within(now.Sub(made.At), cluster.ShorteningCounts) && !s.SnapshotAt.After(made.At) {
			lost += made.Lost
		}
	}
	return lost
}
