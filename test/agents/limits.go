package agents

import "fmt"

// rule is what a run can break. README.md states the eight of the product.
type rule int

const (
	rigBroken rule = iota
	twoClusters
	writeLost
	quorumStopped
	staysDown
	writeOutOfReach
	worseThanEtcd
	noProgress
	needlessElection
	sceneBroken // a scene has gone differently than it says
)

func (r rule) String() string {
	return [...]string{"the rig is broken", "rule 1, two clusters", "rule 2, a write is lost", "rule 3, a quorum is stopped", "rule 4, the cluster stays down", "rule 5, a write is out of reach",
		"rule 6, an intact quorum does not serve", "rule 7, a wait does not end", "rule 8, leadership is not where writes are fastest", "the scene fails"}[r]
}

// failure is the first broken rule of a run.
type failure struct {
	rule rule
	text string
}

func (f *failure) String() string { return fmt.Sprintf("%s: %s", f.rule, f.text) }

// verdict is the result of a run.
type verdict struct {
	failure *failure
	excused map[*limit]int
	whole   bool // in the end, all voters were healthy
	over    bool // the machines are being switched off, so nothing counts
}

// fail records a broken rule. Only the first counts.
func (w *world) fail(r rule, format string, args ...any) {
	if w.failure == nil && !w.over {
		w.failure = &failure{rule: r, text: fmt.Sprintf(format, args...)}
		w.note(nil, "FAILED: %s", w.failure)
	}
}

// excuse counts what would break a rule, but for a limit.
func (w *world) excuse(l *limit) {
	if w.excused[l]++; w.excused[l] == 1 {
		w.note(nil, "excused: %s", l.name)
	}
}

// limit is an exception to a rule that the manual states.
type limit struct {
	name        string
	page, quote string
}

var limits []*limit

func stated(name, page, quote string) *limit {
	limits = append(limits, &limit{name, page, quote})
	return limits[len(limits)-1]
}

const (
	neverTwo   = "start/never-two-clusters.md"
	concepts   = "start/concepts.md"
	lostWrites = "backup/lost-writes.md"
	diskFaults = "operate/disk-faults.md"
)

// These let an epoch end beside a cluster that still runs.
var (
	rewound          = stated("an operator rewinds", "runbook.md", "rewind everything")
	overridden       = stated("an operator overrides the veto", "backup/recover.md", "`--override-veto` ends that running cluster and loses its latest writes")
	declaredLost     = stated("an operator gives up a quorum that reaches no common store", "backup/second-store.md", "A quorum that runs on behind a partition cannot be stopped from outside.")
	calledGone       = stated("discovery gives up a quorum that reaches no store", neverTwo, "Two clusters can run if a quorum is cut off from the store, and is also wrongly declared gone.")
	drillOnLiveStore = stated("a drill with the live store, name and keys meets no veto", neverTwo, "the cluster's store, name and keys")
	slowQuorum       = stated("a quorum's store is too slow for a veto", neverTwo, "A veto takes up to 3 s and four store requests")
	slowVeto         = stated("a quorum's disks are too slow for a veto", neverTwo, "also needs the time for one read or one commit")
	lateVeto         = stated("a veto reaches the copy after its last read", neverTwo, "It does not see a veto that arrives there in between")
	recoveredTwice   = stated("an operator recovers both sides of a partition, without a store", neverTwo, "A recovery on each side of a partition makes two clusters")
)

// These let copies of the disks serve beside the originals.
var (
	exactCopy        = stated("a device is copied from an idle cluster", diskFaults, "A copy of whole devices looks like the original until the store holds a later write")
	uncheckedStart   = stated("a copy starts before the store answers", diskFaults, "wait up to 3 s for the store")
	copyWithoutStore = stated("copies start without a store", diskFaults, "So does any copy that has no store")
	unheardOriginal  = stated("copies start while the original cannot veto", diskFaults, "If the original cannot veto, both serve")
)

// This lets a cluster serve again after a later one has stopped.
var unmountedBootstrap = stated("a group without a store starts before its volumes", diskFaults, "they bootstrap an empty cluster, as plain etcd does")

// These are the safety waits of rule 6, together with abandonedStops and toldByDrill.
var (
	epochEnded      = stated("a quorum's epoch has ended", concepts, "| a machine of an earlier epoch returns | stops its etcd")
	wrongStore      = stated("a member is given another cluster's store", neverTwo, "Correct `--store`, and it continues.")
	copiedFiles     = stated("copied files ask for the original", diskFaults, "They then ask through the store")
	newEpochUnready = stated("a new epoch is not recorded as ready yet", "reference/rare-incidents.md", "A new epoch serves at once, but no member is ready until the store has recorded that it has quorum.")
)

var (
	mountedOver      = stated("a volume is mounted over a running member", diskFaults, "counts as the loss of that disk")
	stoppingOldEpoch = stated("an old epoch serves for its last 3 s", neverTwo, "acknowledges no write later than 3 s after it can reach the store or any agent of the later epoch")
	toldByDrill      = stated("a drill's agent is not contradicted within 0.7 s", neverTwo, "Otherwise it stops etcd until it can read the store.")
	drillAfterSwap   = stated("a drill shares the copy during a swap, and overrides the veto", "backup/restore.md", "A drill that shares the copy follows a `quorate swap-stores`")
	leftBehind       = stated("an epoch began in the former store", "backup/second-store.md", "The copy has not heard of that recovery, so your takeover starts another epoch 2.")
	revertedStops    = stated("a reverted member stops", diskFaults, "a reverted member is stopped")
	abandonedStops   = stated("a member of an abandoned history stops", diskFaults, "stops its etcd, even if the quorum needs its vote")
	mutualClones     = stated("the only voter meets its clone, which has served", diskFaults, "both may stop as clones of each other")
	onlyVoter        = stated("the only voter restarts for a rolling restart", "operate/rolling-restarts.md", "With one or two voters, each restart interrupts service")
	staleReports     = stated("a member stops just after another has failed", "operate/rolling-restarts.md", "If another voter fails just as a member stops")

	lostWithDisks   = stated("a write is lost with every disk and store that held it", "runbook.md", "new writes exist only on the members' disks")
	vagueLoss       = stated("status reports a loss without its revisions", lostWrites, "status says only that the data *may* hold lost writes")
	blindRevert     = stated("a reverted member starts cut off from the stores and the later writes", diskFaults, "status does not report those writes")
	repeatedTerm    = stated("reverted voters without a store repeat a Raft term", diskFaults, "Without a store, it can vote twice in one Raft term")
	notQuarantined  = stated("data with lost writes is not quarantined yet", lostWrites, "Only quarantined data is uploaded")
	nothingUploaded = stated("lost writes have no store to go to", lostWrites, "Without a store, nothing is uploaded.")
	uploadedOnce    = stated("the store loses writes that an operator has given up", lostWrites, "If the store loses the history while the loss is unacknowledged")
	discarded       = stated("an operator discards the write", "reference/codes.md", "accept the loss with `quorate recover --backup KEY`")
)
