package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

const (
	// testSpace is what a restore test needs beyond the database's size, with some log.
	testSpace = 256 << 20
	// leastLog is the space with which log shipping resumes.
	leastLog = 2 << 20
	// countedLate is how long a bucket may take to count deleted objects. MinIO's scanner may skip a
	// folder for 16 rounds of a minute or more.
	countedLate = 30 * time.Minute
)

// Why a store is short of space. The journal quotes these.
const (
	storeIsFull = "the store has refused writes for lack of space"
	diskIsTight = "the store was about to fill its file system"
	testIsTight = "the restore test needs the space"
	diskIsEtcds = "etcd's file system must keep a fifth free, and space for a restore"
	fewInodes   = "the store's file system was running out of inodes"
)

// Refusals are the writes of one kind that a store has refused as full, since one last succeeded.
type Refusals struct{ First, Last time.Time }

// Add returns them with one more.
func (r Refusals) Add(now time.Time) Refusals {
	return Refusals{First: cmp.Or(r.First, now), Last: now}
}

// Any reports that the last such write was refused.
func (r Refusals) Any() bool { return !r.First.IsZero() }

// StoreSpace is what is known of the space in one store. Sizes are in bytes.
type StoreSpace struct {
	Disk                  StoreDisk
	Log, Snapshots, Packs Refusals
	TestRefused           bool // this node's restore test has met etcd's reserve

	Snapshot, Database int64
	Restore            int64 // the free space that a recovery or a rewind needs beyond etcd's reserve
	Kept               int64 // the last result of SizeToKeep

	FreedAt     time.Time            // when this leader last pruned the store while it refused writes
	SnapshotAt  time.Time            // of the store's newest snapshot
	Shortenings []cluster.Shortening // of this store, by any leader
	// Steps are those of WindowSteps that free something. They are known at UpkeepPruned.
	Steps []WindowStep
}

// spaceNeed is what one shortage asks of the window.
type spaceNeed struct {
	why           string
	bytes, inodes int64 // what is lacking permanently
	bytesNow      int64 // what it would take to end the shortage now
	// onlyKeepsSize says that the shortage stays anyway, so it is not worth more history than bytes.
	onlyKeepsSize bool
}

// spaceLine is an amount that should be free beyond etcd's reserve.
type spaceLine struct {
	why  string
	free int64
	// onlyStopsGrowth says that backups work below it, so the store gives up no more than it has grown.
	onlyStopsGrowth bool
}

func (r StoreRoom) margin() int64 { return min(r.Total/10, 128<<20) }

// spaceForBackups holds the next snapshot and a little log.
func (r StoreRoom) spaceForBackups(snapshot int64) int64 { return snapshot + r.margin()/4 }

// lines has none for a bucket. The window gives way for the highest that it can reach.
func (s StoreSpace) lines() []spaceLine {
	d := s.Disk
	if d.Total == 0 {
		return nil
	}
	all := []spaceLine{{why: diskIsTight, free: s.Snapshot + leastLog}, {why: diskIsTight, free: d.spaceForBackups(s.Snapshot)}}
	if d.Reserved > 0 && s.TestRefused {
		all = append(all, spaceLine{why: testIsTight, free: s.Database + testSpace})
	}
	return append(all, s.growthLine())
}

// growthLine is where the store stops growing. It leaves space for two snapshots, a pack and some log. On etcd's
// file system it also leaves space for a restore, and the last fifth, within which kubelet begins to evict.
func (s StoreSpace) growthLine() spaceLine {
	d := s.Disk
	line := spaceLine{why: diskIsTight, free: 2*s.Snapshot + d.margin(), onlyStopsGrowth: true}
	if d.Reserved > 0 {
		line.why, line.free = diskIsEtcds, max(line.free, max(d.Total/5-d.Reserved, s.Restore)+s.Snapshot)
	}
	return line
}

// IsShort reports a shortage, however young.
func (s StoreSpace) IsShort() bool {
	isCrossed := func(l spaceLine) bool { return s.Disk.Free < l.free }
	return s.HasStopped() || s.Packs.Any() || s.Disk.LacksInodes > 0 || slices.ContainsFunc(s.lines(), isCrossed)
}

// HasStopped reports that the store refuses the log or the snapshots.
func (s StoreSpace) HasStopped() bool { return s.Log.Any() || s.Snapshots.Any() }

// HasLasted reports a shortage for which the window may give way.
func (s StoreSpace) HasLasted(now time.Time) bool { return len(s.lastingNeeds(now)) > 0 }

func (s StoreSpace) lastingNeeds(now time.Time) (needs []spaceNeed) {
	d := s.Disk
	for _, l := range s.lines() {
		need := spaceNeed{why: l.why, bytes: d.lastingLack(l.free), bytesNow: l.free - d.Free}
		if l.onlyStopsGrowth {
			grown := d.Size - s.Kept
			need.onlyKeepsSize = grown < need.bytes
			need.bytes = min(need.bytes, grown)
			need.bytesNow = need.bytes
		}
		cannotGrow := need.onlyKeepsSize && d.Free < 0
		if need.bytes > 0 && !cannotGrow {
			needs = append(needs, need)
		}
	}
	if d.Watched >= ShortageLasts && d.LeastLacksInodes > 0 {
		needs = append(needs, spaceNeed{why: fewInodes, inodes: d.LacksInodes})
	}
	keepsRefusing := func(r Refusals) bool { return s.keepsRefusing(now, r) }
	if slices.ContainsFunc([]Refusals{s.Log, s.Snapshots, s.Packs}, keepsRefusing) {
		// A quota cannot be measured. Thinning loses nothing, so all of it goes at once.
		least := max(s.Snapshot, 1)
		needs = append(needs, spaceNeed{why: storeIsFull, bytes: max(least, s.thinningFrees()), bytesNow: least})
	}
	return needs
}

// lastingLack returns how far below a line the free space is for a cause that does not pass. On etcd's
// file system, the store's own growth is such a cause at once.
func (d StoreDisk) lastingLack(line int64) (lack int64) {
	if d.Watched >= ShortageLasts {
		lack = line - d.MostFree
	}
	if d.Reserved > 0 {
		lack = max(lack, d.ownLack(line))
	}
	return lack
}

// ownLack returns what would be lacking if only the store had grown since it was last surveyed above the line.
func (d StoreDisk) ownLack(line int64) int64 {
	for _, s := range slices.Backward(d.Surveys) {
		free := s.Free + s.Reserved - d.Reserved // the reserve changes with etcd's database and WAL
		if free >= line {
			return line - max(d.Free, free-(d.Size-s.Size))
		}
	}
	return 0
}

// keepsRefusing needs a recent refusal. One does not count if a full file system explains it, because that is
// measured, or if the store may not have counted the last deletion.
func (s StoreSpace) keepsRefusing(now time.Time, r Refusals) bool {
	isRecent := now.Sub(r.Last) <= PruneAgain
	hasLasted := r.Last.Sub(r.First) >= ShortageLasts
	isUnexplained := r.Last.Sub(s.Disk.FullAt) >= ShortageLasts
	return isRecent && hasLasted && isUnexplained && !s.mayCountLate(r.Last)
}

// mayCountLate reports that the store may not have counted a deletion at that time.
func (s StoreSpace) mayCountLate(at time.Time) bool {
	isFresh := func(made cluster.Shortening) bool { return within(at.Sub(made.At), countedLate) }
	return at.Sub(s.FreedAt) < countedLate || slices.ContainsFunc(s.Shortenings, isFresh)
}

func (s StoreSpace) thinningFrees() (bytes int64) {
	for _, step := range s.Steps {
		if step.Lost == 0 {
			bytes = step.Bytes
		}
	}
	return bytes
}

// whole is the step that gives up all of the window.
func (s StoreSpace) whole() (last WindowStep) {
	if len(s.Steps) > 0 {
		last = s.Steps[len(s.Steps)-1]
	}
	return last
}

// SizeToKeep returns the size beyond which the store must not grow. That is its size when
// it reached growthLine, or when it last grew by more than the window could make up for. A store may always take
// a hundredth of the file system, because deleting less protects nothing. It needs Steps.
func (s StoreSpace) SizeToKeep() int64 {
	d := s.Disk
	isOutgrown := d.Size-s.Kept > s.whole().Bytes
	if d.Free >= s.growthLine().free || isOutgrown {
		return max(d.Size, d.Total/100)
	}
	return max(s.Kept, d.Total/100)
}
