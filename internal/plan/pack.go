package plan

import (
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

const (
	// unpackedFresh is never packed: shippers race there, and the leader's agent checks the log's end.
	unpackedFresh = 3 * time.Minute
	// unpackedUntested stays unpacked without a recent restore test.
	unpackedUntested = 6 * time.Hour
	// recentTest is the age of a tested snapshot up to which its log stays unpacked. By default one is
	// at most seven hours old, and eight hours are 57,600 segments.
	recentTest = 7*time.Hour + 30*time.Minute
	// PackPatience is how long packing waits for a store that lags.
	PackPatience = 6 * time.Hour
)

// PackBound limits packing to the segments that end by a Raft index and before a time.
type PackBound struct {
	Through uint64 // 0: nothing is packed
	Before  time.Time
}

// Packable says how much of a chain may be packed. The log that no restore test has passed yet stays
// unpacked, because the read after a test covers all of the unpacked log, and only a sample of the packs.
func Packable(in Inventory, policy Retention, c StoredChain) PackBound {
	all := newestFirst(in.Snapshots)
	newest := slices.IndexFunc(all, func(b cluster.Backup) bool { return lineOfBackup(b) == c.line() })
	tested := slices.IndexFunc(all, func(b cluster.Backup) bool { return slices.Contains(in.Tested, b.Key) })
	switch {
	case policy.Window <= 0, newest < 0:
		return PackBound{}
	case tested >= 0 && tested < newest: // of a later history
		return PackBound{math.MaxUint64, in.Now.Add(-unpackedFresh)}
	case tested >= 0 && lineOfBackup(all[tested]) == c.line() && in.Now.Sub(all[tested].At) <= recentTest:
		return PackBound{all[tested].Index, in.Now.Add(-unpackedFresh)}
	}
	return PackBound{all[newest].Index, in.Now.Add(-unpackedUntested)}
}
