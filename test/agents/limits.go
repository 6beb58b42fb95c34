package agents

import "fmt"

// rule is what a run can break. README.md states the four of the product.
type rule int

const (
	rigBroken rule = iota
	twoClusters
	writeLost
	quorumStopped
	staysDown
	sceneBroken // a scene has gone differently than it says
)

func (r rule) String() string {
	return [...]string{"the rig is broken", "rule 1, two clusters", "rule 2, a write is lost", "rule 3, a quorum is stopped", "rule 4, the cluster stays down", "the scene fails"}[r]
}

// failure is the first broken rule of a run.
type failure struct {
	rule rule
	text string
	// about is the epoch that has ended another wrongly, and victim the machine that shows it. Either may be nil.
	about   *beginning
	victim  *machine
	hidden  bool     // for rule 3: a volume was mounted over the data of the etcd that stops
	lost    *missing // for rule 2
	through *bucket  // for rule 3: where the victim could have objected
}

func (f *failure) String() string { return fmt.Sprintf("%s: %s", f.rule, f.text) }

// isOfProduct reports that one of the four rules is broken.
func (f *failure) isOfProduct() bool { return f.rule != rigBroken && f.rule != sceneBroken }

// verdict is the result of a run.
type verdict struct {
	failure *failure
	excused map[*limit]int
	whole   bool // in the end, all voters were healthy
	over    bool // the machines are being switched off, so nothing counts
}

// fail records a broken rule, and returns it for details. Only the first counts.
func (w *world) fail(r rule, format string, args ...any) *failure {
	f := &failure{rule: r, text: fmt.Sprintf(format, args...)}
	if w.failure == nil && !w.over {
		w.failure = f
		w.note(nil, "FAILED: %s", f)
	}
	return f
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
	diskFaults = "operate/disk-faults.md"
)

// These let an epoch end beside a cluster that still runs.
var (
	rewound          = stated("an operator rewinds", "runbook.md", "rewind everything")
	overridden       = stated("an operator overrides the veto", "runbook.md", "`--override-veto` ends that running cluster and loses its latest writes")
	declaredLost     = stated("an operator gives up a quorum that reaches no common store", "backup/second-store.md", "A quorum that runs on behind a partition cannot be stopped from outside.")
	calledGone       = stated("discovery gives up a quorum that reaches no store", neverTwo, "A quorum that reaches neither the store nor a newer agent, and is wrongly declared terminated, is superseded")
	drillOnLiveStore = stated("a drill on the live store meets no veto", "backup/restore.md", "but only while they run and reach the store")
	oldRelease       = stated("an operator gives up members of an earlier release", neverTwo, "cannot veto")
)

var (
	stoppingOldEpoch = stated("an old epoch serves for its last 3 s", neverTwo, "acknowledges no write later than 3 s after it can reach the store or any agent of the later epoch")
	toldByDrill      = stated("a drill's agent is not contradicted within 0.7 s", neverTwo, "Otherwise it stops etcd until it can read the store.")
	leftBehind       = stated("an epoch began in the former store", "backup/second-store.md", "its epoch began in the former store without the copy knowing")
	revertedStops    = stated("a reverted member stops", diskFaults, "a reverted member is stopped")
	staleReports     = stated("a member stops just after another has failed", "operate/rolling-restarts.md", "If another voter fails just as a member stops")

	lostWithDisks = stated("a write is lost with every disk and store that held it", "runbook.md", "new writes exist only on the members' disks")
	discarded     = stated("an operator discards the write", "runbook.md", "accept the loss with `quorate recover --backup KEY`")
)
