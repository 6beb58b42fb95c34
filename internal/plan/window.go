package plan

import (
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// The window keeps a further snapshot where a restore would otherwise replay more than this.
const (
	replayEntries = 5_000_000
	replayBytes   = 2 << 30
)

// spacings are the times between the window's snapshots, the best first. With noSpacing it keeps one for each slot.
var spacings = []time.Duration{time.Hour, 2 * time.Hour, 4 * time.Hour, 8 * time.Hour}

const (
	noSpacing = time.Duration(math.MaxInt64)
	// snapshotShare is how many times the log's space the snapshots may take that only shorten a replay.
	snapshotShare = 2
)

// WindowDelay is how long a lowered --backup-window deletes nothing, so that a mistake can be taken back.
const WindowDelay = time.Hour

// DelayedWindow is the window that a store is pruned by.
type DelayedWindow struct {
	Kept, Set time.Duration // the window that applies, and the setting
	Until     time.Time     // when the setting applies, if it is the shorter
}

// Follow returns w at a later time. A longer setting applies at once, and a shorter one when it has stood for WindowDelay.
func (w DelayedWindow) Follow(set time.Duration, now time.Time) DelayedWindow {
	if set != w.Set || w.Until.IsZero() {
		w.Set, w.Until = set, now.Add(WindowDelay)
	}
	if set > w.Kept || !now.Before(w.Until) {
		w.Kept = set
	}
	return w
}

// windowSlot is the time of which the window keeps at least one snapshot. It gives way by such parts.
func windowSlot(window time.Duration) time.Duration { return min(window/windowParts, 24*time.Hour) }

// inWindow returns the newest snapshot before the window and all later ones, oldest first. The window
// ends at the newest snapshot, so a cluster that takes none loses nothing. Its longest pause does not
// count: a stopped cluster and a clock that has jumped ahead look alike.
func inWindow(in Inventory, window time.Duration) []cluster.Backup {
	all := newestFirst(in.Snapshots)
	if window <= 0 || len(all) == 0 {
		return nil
	}
	end := slices.MinFunc([]time.Time{in.Now, all[0].At}, time.Time.Compare)
	start := end.Add(-window).Add(-min(window/10, time.Minute)) // a snapshot may be a little newer than its date
	var pause time.Duration
	for i := range windowBase(all, start, in.Now) {
		pause = max(pause, all[i].At.Sub(all[i+1].At))
	}
	if pause > 2*windowSlot(window)+2*time.Hour { // more than thinning explains
		start = start.Add(-pause)
	}
	all = slices.DeleteFunc(all[:windowBase(all, start, in.Now)+1], func(b cluster.Backup) bool {
		return in.Floor.Key != "" && cluster.CompareBackups(b, in.Floor) < 0
	})
	slices.Reverse(all)
	return all
}

// windowBase returns the position of the snapshot that precedes all those after start, or of the oldest.
// One that is dated in the future counts only until a later one has left the window. all is newest first.
func windowBase(all []cluster.Backup, start, now time.Time) (base int) {
	passed := false
	for i, b := range all {
		if b.At.After(start) && !(passed && b.At.After(now)) {
			base = i + 1
		}
		passed = passed || !b.At.After(start)
	}
	return min(base, len(all)-1)
}

// isMilestone reports that a snapshot is the first or last of its history in the window, or the last
// of its slot. With slots of a day, those are the ones that Retention.Daily keeps too.
func isMilestone(within []cluster.Backup, i int, window time.Duration) bool {
	if i == 0 || i == len(within)-1 {
		return true
	}
	slotOf := inSpan(windowSlot(window))
	return lineOfBackup(within[i-1]) != lineOfBackup(within[i+1]) || slotOf(within[i]) != slotOf(within[i+1])
}

// windowNeeds returns the snapshots from which the log leads to every second of the window. They are as
// close together as their share of the space allows.
func windowNeeds(in Inventory, window time.Duration) []cluster.Backup {
	within := inWindow(in, window)
	fewest := spacedBy(noSpacing, within, in, window)
	share := storedBytes(fewest) + snapshotShare*logBytes(in.Chains)
	for _, spacing := range spacings {
		if spacing < in.Spacing {
			continue
		}
		if needed := spacedBy(spacing, within, in, window); storedBytes(needed) < share {
			return needed
		}
	}
	return fewest
}

// spacedBy returns the snapshots that the window cannot do without, and those that keep the spacing.
func spacedBy(spacing time.Duration, within []cluster.Backup, in Inventory, window time.Duration) (needed []cluster.Backup) {
	for i, b := range within {
		if isMilestone(within, i, window) || slices.Contains(in.Starts, b.Key) {
			needed = append(needed, b)
			continue
		}
		earlier, next := needed[len(needed)-1], within[i+1]
		c, _ := chainAfter(b, in.Chains)
		shortensReplay := c.Number > 0 && b.Revision != earlier.Revision && keepsSpacing(spacing, earlier, b, next)
		if shortensReplay || !servesFor(earlier, b, next, in.Chains) {
			needed = append(needed, b)
		}
	}
	return needed
}

// keepsSpacing reports that the spacing needs b between the two others. The wider spacings keep the last
// snapshot of fixed spans, so that each keeps a part of what the one before it has kept.
func keepsSpacing(spacing time.Duration, earlier, b, next cluster.Backup) bool {
	const delay = 5 * time.Minute // by which a snapshot may follow its time
	switch spacing {
	case noSpacing:
		return false
	case time.Hour:
		return next.At.Sub(earlier.At) > spacing+delay
	}
	return inSpan(spacing)(b) != inSpan(spacing)(next)
}

func storedBytes(all []cluster.Backup) (total int64) {
	for _, b := range all {
		total += b.StoredSize
	}
	return total
}

func logBytes(chains []StoredChain) (total int64) {
	for _, c := range chains {
		total += c.Size
	}
	return total
}

// servesFor reports that an earlier snapshot of b's history serves as well as b, up to the next one.
func servesFor(earlier, b, next cluster.Backup, chains []StoredChain) bool {
	c, known := chainAfter(b, chains)
	switch same, _ := chainAfter(earlier, chains); {
	case !known, c != same:
		return false
	case c.Number == 0: // two snapshots of one revision show that nothing was written between them
		return b.Revision != earlier.Revision || b.Revision == next.Revision
	case b.Etcd != earlier.Etcd, b.Recipients != earlier.Recipients: // the older etcd or key may be gone
		return false
	}
	entries := float64(min(next.Index, c.Last)) - float64(earlier.Index)
	bytes := entries * float64(c.Size) / float64(c.Last-c.First+1)
	return entries <= replayEntries && bytes <= float64(max(stretchBytes(chains), 4*b.StoredSize))
}

// stretchBytes is how much log may lie between two snapshots. The window gives way by such stretches,
// so one is at most a seventh of the log, even in a store that holds less than a day.
func stretchBytes(chains []StoredChain) int64 {
	const least = 4 << 20
	return min(max(logBytes(chains)/windowParts, least), replayBytes)
}

// chainAfter returns the chain that a restore from b follows: the newest that holds the next entry, or none.
func chainAfter(b cluster.Backup, chains []StoredChain) (_ StoredChain, known bool) {
	for _, c := range slices.Backward(chains) {
		if c.line() == lineOfBackup(b) && c.First <= b.Index+1 && (c.Last == 0 || b.Index < c.Last) {
			return c, c.First > 0 && c.Last > 0
		}
	}
	return StoredChain{}, true
}
