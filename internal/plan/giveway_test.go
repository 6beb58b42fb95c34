package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestGiveWay(t *testing.T) { checkAs(t, giveWayRows(), askGiveWay) }

const megabyte = 1 << 20

// askGiveWay adds how many MiB a shortening frees.
func askGiveWay(f UpkeepFacts) string {
	u := DecideUpkeep(f)
	if u.Action == UpkeepShorten {
		return fmt.Sprintf("%d: %s", u.Step.Bytes/megabyte, u.Reason)
	}
	return u.String()
}

// weekOfSteps frees 10 and 20 MiB by thinning, and then 5 MiB more for each half day of six days.
func weekOfSteps(f *UpkeepFacts) {
	f.Run.Stage, f.Space.Snapshot = UpkeepPruned, megabyte
	f.Space.Steps = []WindowStep{{Bytes: 10 * megabyte, Objects: 10}, {Bytes: 20 * megabyte, Objects: 20}}
	for n := range int64(12) {
		f.Space.Steps = append(f.Space.Steps, WindowStep{Bytes: (25 + 5*n) * megabyte, Objects: 25 + 5*n, Lost: time.Duration(n+1) * aDay / 2, Of: 7*aDay + time.Hour})
	}
}

// diskWith has had that many MiB free for long. Backups need 130, and the store stops growing at 324.
func diskWith(free int64) upkeepChange {
	return func(f *UpkeepFacts) {
		free := free * megabyte
		f.Space.Disk = StoreDisk{StoreRoom: StoreRoom{Total: 2000 * megabyte, Free: free}, Watched: time.Hour, MostFree: free, Size: 100 * megabyte}
		f.Space.Kept, f.Space.Snapshot = f.Space.Disk.Size, 98*megabyte
	}
}

// etcdsDisk should have 398 MiB free beyond the reserve.
func etcdsDisk(f *UpkeepFacts) { f.Space.Disk.Reserved = 100 * megabyte }

func grownBy(n int64) upkeepChange { return func(f *UpkeepFacts) { f.Space.Disk.Size += n * megabyte } }

func refusedFor(d time.Duration) Refusals { return Refusals{}.Add(noon.Add(-d)).Add(noon) }

func giveWayRows() map[string]rowOf[UpkeepFacts] {
	const (
		enough  = "wait: there is enough space"
		young   = "wait: the shortage has not lasted ten minutes"
		late    = "wait: the store may not have counted the last deletion yet"
		useless = "wait: deleting the whole window would not end the shortage"
		limited = "wait: at most a seventh of the window is deleted in a day"
		runs    = "prune: the store is short of space"
	)
	with := func(changes ...upkeepChange) UpkeepFacts {
		return upkeepOf(append([]upkeepChange{weekOfSteps}, changes...)...)
	}
	idle, packing := atStage(UpkeepIdle), atStage(UpkeepPacking)
	full := func(f *UpkeepFacts) { f.Space.Log = refusedFor(ShortageLasts) }
	noSnapshots := func(f *UpkeepFacts) { f.Space.Snapshots = refusedFor(time.Hour) }
	noPacks := func(f *UpkeepFacts) { f.Space.Packs = refusedFor(time.Hour) }
	thinned := func(f *UpkeepFacts) { f.Space.Steps = f.Space.Steps[2:] }
	lately := func(f *UpkeepFacts) { f.Space.Disk.Watched = ShortageLasts - time.Second }
	lookLater := func(f *UpkeepFacts) { f.Run.Look = noon.Add(time.Second) }
	hasLasted := func(f *UpkeepFacts) { f.Run.ShortageHasLasted = true }
	small := func(f *UpkeepFacts) { f.Space.Snapshot = megabyte }
	noTest := func(f *UpkeepFacts) { f.Space.TestRefused = true }
	had := func(free int64) upkeepChange { return func(f *UpkeepFacts) { f.Space.Disk.MostFree = free * megabyte } }
	surveyed := func(free, size int64) upkeepChange {
		return func(f *UpkeepFacts) {
			f.Space.Disk.Surveys = append(f.Space.Disk.Surveys, DiskSurvey{Free: free * megabyte, Reserved: f.Space.Disk.Reserved, Size: size * megabyte})
		}
	}
	reserveWas := func(n int64) upkeepChange {
		return func(f *UpkeepFacts) { f.Space.Disk.Surveys[0].Reserved = n * megabyte }
	}
	inodes := func(now, least int64) upkeepChange {
		return func(f *UpkeepFacts) { f.Space.Disk.LacksInodes, f.Space.Disk.LeastLacksInodes = now, least }
	}
	lost := func(d, ago time.Duration) upkeepChange {
		return func(f *UpkeepFacts) {
			f.Space.Shortenings = append(f.Space.Shortenings, cluster.Shortening{At: noon.Add(-ago), Lost: d})
		}
	}
	holds := func(d time.Duration) upkeepChange {
		return func(f *UpkeepFacts) {
			for i := range f.Space.Steps {
				f.Space.Steps[i].Of = d
			}
		}
	}
	return map[string]rowOf[UpkeepFacts]{
		"a shortage starts a run":          {with(idle, full), runs},
		"but not again at once":            {with(idle, full, lookLater), "wait: nothing has changed"},
		"unless it has now lasted":         {with(idle, full, lookLater, hasLasted), runs},
		"it may stop a first snapshot":     {with(idle, full, awaitsFirst, writesFail), runs},
		"it does not":                      {with(idle, diskWith(100), awaitsFirst), "wait: the epoch has no snapshot yet"},
		"a full store is not packed":       {with(packing, full), "wait: the store is short of space"},
		"packing yields to a shortening":   {with(packing, hasLasted), "wait: the store is short of space"},
		"a tight disk may still be packed": {with(packing, diskWith(100)), "pack: the old log may be packed"},

		"a bucket with space":               {with(), enough},
		"a disk with space":                 {with(diskWith(324)), enough},
		"other files have taken the margin": {with(diskWith(300)), young},
		"the store does not grow into it":   {with(diskWith(300), grownBy(50)), "25: " + diskIsTight},
		"thinning comes first":              {with(diskWith(125)), "10: " + diskIsTight},
		"and then the oldest days":          {with(diskWith(70)), "60: " + diskIsTight},
		"a disk shows what was freed":       {with(diskWith(125), lost(time.Hour, time.Minute)), "10: " + diskIsTight},
		"a new leader watches first":        {with(diskWith(125), lately), young},
		"other files came a minute ago":     {with(diskWith(125), had(500)), young},
		"only what lasts is freed":          {with(diskWith(70), had(125)), "10: " + diskIsTight},
		"the window is too small":           {with(diskWith(15)), useless},
		"it can just make backups resume":   {with(diskWith(40)), "60: " + diskIsTight},
		"it has just become so":             {with(diskWith(15), had(125)), useless},
		"it can keep backups going":         {with(diskWith(115)), "20: " + diskIsTight},
		"it holds nothing":                  {with(diskWith(125), func(f *UpkeepFacts) { f.Space.Steps = nil }), useless},
		"inodes":                            {with(diskWith(500), inodes(15, 15)), "20: " + fewInodes},
		"too many inodes":                   {with(diskWith(500), inodes(900, 900)), useless},
		"inodes since a minute":             {with(diskWith(500), inodes(15, 0)), young},
		"inodes under a new leader":         {with(diskWith(500), inodes(15, 15), lately), young},
		"a restore test needs the space":    {with(diskWith(250), etcdsDisk, noTest), "10: " + testIsTight},
		"it runs on another disk":           {with(diskWith(250), noTest), young},
		"the highest line that it can":      {with(diskWith(115), etcdsDisk, noTest), "20: " + diskIsTight},
		"two lines that it can":             {with(diskWith(70), etcdsDisk, grownBy(5)), "60: " + diskIsTight},

		"others have taken the last fifth":    {with(diskWith(250), etcdsDisk), young},
		"the window then keeps its size":      {with(diskWith(150), etcdsDisk, grownBy(15)), "20: " + diskIsEtcds},
		"it loses no more than it has gained": {with(diskWith(150), etcdsDisk, grownBy(29)), "25: " + diskIsEtcds},
		"or exactly that":                     {with(diskWith(150), etcdsDisk, grownBy(30)), "30: " + diskIsEtcds},
		"it has gained more than it holds":    {with(diskWith(150), etcdsDisk, grownBy(90)), useless},
		"it cannot grow on a full disk":       {with(diskWith(-100), etcdsDisk, grownBy(15)), useless},
		"its own growth fills the disk":       {with(diskWith(-1), etcdsDisk, grownBy(400), lately, surveyed(398, 100), func(f *UpkeepFacts) { f.Space.Steps = []WindowStep{{Bytes: 200 * megabyte}, {Bytes: 450 * megabyte}} }), "450: " + diskIsEtcds},
		"it leaves the fifth if it can":       {with(diskWith(369), etcdsDisk, grownBy(50)), "30: " + diskIsEtcds},
		"it may grow up to the fifth":         {with(diskWith(392), etcdsDisk, grownBy(50)), "10: " + diskIsEtcds},
		"a restore needs more than a fifth":   {with(diskWith(492), etcdsDisk, grownBy(50), func(f *UpkeepFacts) { f.Space.Restore = 400 * megabyte }), "10: " + diskIsEtcds},
		"its own growth does not wait":        {with(diskWith(392), etcdsDisk, grownBy(50), had(442), surveyed(442, 100), surveyed(392, 150), lately), "10: " + diskIsEtcds},
		"nor beside files that came lately":   {with(diskWith(392), etcdsDisk, grownBy(15), had(900), surveyed(900, 100), surveyed(407, 100)), "10: " + diskIsEtcds},
		"it answers only for its part":        {with(diskWith(70), etcdsDisk, grownBy(15), had(407), surveyed(407, 100)), "10: " + diskIsEtcds},
		"etcd's reserve was larger then":      {with(diskWith(392), etcdsDisk, grownBy(50), lately, surveyed(382, 100), reserveWas(160)), "10: " + diskIsEtcds},
		"that of others does":                 {with(diskWith(392), etcdsDisk, grownBy(5), had(442), surveyed(442, 100), surveyed(392, 105)), young},
		"a new leader has seen neither":       {with(diskWith(392), etcdsDisk, grownBy(5), lately), young},
		"own growth waits on another's disk":  {with(diskWith(300), grownBy(50), had(350), surveyed(350, 100)), young},

		"a full bucket is thinned at once":           {with(full), "20: " + storeIsFull},
		"and then loses the smallest step":           {with(noSnapshots, thinned), "25: " + storeIsFull},
		"a pack does not fit":                        {with(noPacks), "20: " + storeIsFull},
		"it has refused for nine minutes":            {with(func(f *UpkeepFacts) { f.Space.Log = refusedFor(9 * time.Minute) }), young},
		"it was not asked lately":                    {with(noSnapshots, func(f *UpkeepFacts) { f.Space.Snapshots.Last = noon.Add(-6 * time.Minute) }), young},
		"other files have just gone":                 {with(full, diskWith(500), func(f *UpkeepFacts) { f.Space.Disk.FullAt = noon.Add(-time.Second) }), young},
		"a snapshot would not fit anyway":            {with(full, func(f *UpkeepFacts) { f.Space.Snapshot = 90 * megabyte }), useless},
		"this leader has just made room":             {with(full, func(f *UpkeepFacts) { f.Space.FreedAt = noon.Add(-20 * time.Minute) }), late},
		"another has":                                {with(full, lost(time.Hour, 20*time.Minute)), late},
		"it should have counted by now":              {with(full, thinned, lost(time.Hour, countedLate)), "25: " + storeIsFull},
		"a seventh has gone today":                   {with(full, thinned, lost(13*time.Hour, 23*time.Hour)), limited},
		"packs are limited too":                      {with(noPacks, thinned, lost(aDay, time.Hour)), limited},
		"thinning is not":                            {with(full, lost(2*aDay, time.Hour)), "20: " + storeIsFull},
		"the next day":                               {with(full, thinned, lost(aDay, aDay)), "25: " + storeIsFull},
		"a snapshot has succeeded since":             {with(full, thinned, lost(aDay, time.Hour), func(f *UpkeepFacts) { f.Space.SnapshotAt = noon.Add(-time.Minute) }), "25: " + storeIsFull},
		"a full disk loses a seventh":                {with(diskWith(-10), small), "30: " + diskIsTight},
		"a seventh of what the window holds":         {with(diskWith(-10), small, holds(4*aDay)), "25: " + diskIsTight},
		"no step is that small":                      {with(diskWith(-10), small, holds(2*aDay)), "25: " + diskIsTight},
		"a new cluster's first minutes do not count": {with(diskWith(-10), small, holds(2*aDay), func(f *UpkeepFacts) { f.Space.Steps[1].Lost = 10 * time.Minute }), "25: " + diskIsTight},
		"nor if they have just gone":                 {with(full, thinned, holds(2*aDay), lost(10*time.Minute, time.Hour)), "25: " + storeIsFull},
		"nor after thinning":                         {with(diskWith(-10), small, holds(2*aDay), thinned), "25: " + diskIsTight},
	}
}

func TestRefusals(t *testing.T) { checkRefusals(t) }

func checkRefusals(t failer) {
	if got := refusedFor(time.Hour); got != (Refusals{noon.Add(-time.Hour), noon}) {
		t.Errorf("%+v", got)
	}
}

func TestSizeToKeep(t *testing.T) { checkAs(t, sizeToKeepRows(), askSizeToKeep) }

func askSizeToKeep(f UpkeepFacts) string { return fmt.Sprint(f.Space.SizeToKeep() / megabyte) }

func sizeToKeepRows() map[string]rowOf[UpkeepFacts] {
	tiny := func(f *UpkeepFacts) { f.Space.Disk.Size, f.Space.Kept = 2*megabyte, megabyte }
	return map[string]rowOf[UpkeepFacts]{
		"above the last fifth":             {upkeepOf(weekOfSteps, diskWith(398), etcdsDisk, grownBy(5)), "105"},
		"within it":                        {upkeepOf(weekOfSteps, diskWith(300), etcdsDisk, grownBy(5)), "100"},
		"the window cannot make up for it": {upkeepOf(weekOfSteps, diskWith(300), etcdsDisk, grownBy(90)), "190"},
		"there is no window yet":           {upkeepOf(diskWith(300), etcdsDisk, grownBy(5)), "105"},
		"a small store may grow":           {upkeepOf(weekOfSteps, diskWith(300), etcdsDisk, tiny), "20"},
	}
}

func (u Upkeep) String() string { return string(u.Action) + ": " + u.Reason }
