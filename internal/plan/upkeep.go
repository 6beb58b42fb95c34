package plan

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// PruneAgain is the pause between two runs of upkeep while writes fail.
const PruneAgain = 5 * time.Minute

// UpkeepStage is how far one run of upkeep has come.
type UpkeepStage int

// A run prunes, then shortens the window if it must, and then packs.
const (
	UpkeepIdle UpkeepStage = iota
	UpkeepPruning
	UpkeepPruned
	UpkeepShortening
	UpkeepPacking
)

// UpkeepFacts is all that DecideUpkeep knows. It is about one store. The zero value decides to wait.
type UpkeepFacts struct {
	Now    time.Time
	Second bool // the store is the second one
	Policy Retention
	Leader UpkeepLeader
	Stores UpkeepStores
	Run    UpkeepRun
	Space  StoreSpace
	// WindowUnread says that the store's record may have a longer window than Policy.
	WindowUnread bool
}

// UpkeepLeader is this node's view of the cluster.
type UpkeepLeader struct {
	Leads bool
	Torn  bool // no majority agrees on the key hash
	Lock  cluster.Fact[cluster.Lock]
	// Compared says that this leader has compared the store with what it once held, and Lacks that it missed something.
	Compared, Lacks bool
	// AwaitsSnapshot says that the epoch has no snapshot yet, so members may still need its restore source.
	AwaitsSnapshot bool
}

// UpkeepStores is the state of both stores.
type UpkeepStores struct {
	FirstDown     bool
	FirstFails    bool // snapshots, the ledger or log shipping fail there
	SecondAhead   bool // it has log that the first lacks
	SecondUnready bool
	// OwnLags and OtherLags say whether this store and the other are behind the log's end. LagLasted is how long that has been so.
	OwnLags, OtherLags bool
	LagLasted          time.Duration
}

// UpkeepRun is the current run, or the last one.
type UpkeepRun struct {
	Stage  UpkeepStage
	Policy Retention // with which it began, or with which the leadership began
	Ended  time.Time // zero: there was none in this leadership
	Due    time.Time // when a regular run is next
	Retry  time.Time // when a failed run is repeated; zero: it did not fail
	Held   time.Time // no run begins before then
	Look   time.Time // when a shortage is next worth a run

	// What has happened since it began.
	NewSnapshot, NewTest, NewLog, PackingChanged bool
	ShortageHasLasted                            bool // StoreSpace.HasLasted has become true
}

// UpkeepAction is what the leader's agent does next in one store.
type UpkeepAction string

// Only Prune and Shorten make anything unrestorable.
const (
	UpkeepWait    UpkeepAction = "wait"
	UpkeepPrune   UpkeepAction = "prune"   // delete what Expire names
	UpkeepShorten UpkeepAction = "shorten" // delete a part of the window
	UpkeepPack    UpkeepAction = "pack"    // pack what Packable allows
)

// Upkeep is the decision of DecideUpkeep.
type Upkeep struct {
	Action UpkeepAction
	Reason string
	// Thorough has a pruning also list the log and the remains of uploads, whenever it last did so.
	Thorough bool
	// Step is what a shortening deletes.
	Step WindowStep
}

// DecideUpkeep is the one rule for when the agent deletes backups. It is asked before each stage
// of a run, and again every second during the stage. A different action ends the stage.
func DecideUpkeep(f UpkeepFacts) Upkeep {
	if why := f.hindrance(); why != "" {
		return Upkeep{Action: UpkeepWait, Reason: why}
	}
	switch f.Run.Stage {
	case UpkeepIdle:
		return f.due()
	case UpkeepPruning:
		return Upkeep{Action: UpkeepPrune, Reason: "pruning is under way"}
	case UpkeepPruned:
		return f.giveWay()
	case UpkeepShortening:
		return Upkeep{Action: UpkeepShorten, Reason: "shortening is under way"}
	}
	return f.pack()
}

// hindrance returns why nothing may be deleted now, or "".
func (f UpkeepFacts) hindrance() string {
	l, s := f.Leader, f.Stores
	firstMustCatchUp := s.SecondAhead && !s.FirstFails // if writes fail, it may be full
	switch {
	case !l.Leads:
		return "this node is not the leader"
	case l.Torn:
		return "no majority agrees on the key hash"
	case l.Lock.Unknown():
		return "it is not known whether maintenance is paused"
	case l.Lock.Value().Held(f.Now):
		return "maintenance is paused"
	case !l.Compared:
		return "the store has not been compared with what it once held"
	case l.Lacks:
		return "the store lacks backups that it once held"
	case s.FirstDown:
		return "the store is down"
	case f.Now.Before(f.Run.Held):
		return "a command still needs the old snapshots"
	case f.WindowUnread:
		return "it is not known whether the window has been lowered"
	case f.Second && s.SecondUnready:
		return "the second store is not ready"
	case !f.Second && firstMustCatchUp:
		return "the second store is ahead of the first"
	case f.Run.Stage != UpkeepIdle && f.Policy != f.Run.Policy:
		return "the retention rules have changed during the run"
	}
	return ""
}

// due decides whether a run begins.
func (f UpkeepFacts) due() Upkeep {
	prune := func(why string) Upkeep { return Upkeep{Action: UpkeepPrune, Reason: why} }
	r := f.Run
	newRules := f.Policy != r.Policy
	// Providers report a full store in many ways, so any failure is a reason to delete what has expired.
	mayBeFull := !f.Second && f.Stores.FirstFails
	rested := f.Now.Sub(r.Ended) >= PruneAgain
	hasRun := !r.Ended.IsZero()
	needsSpace := r.ShortageHasLasted || f.Space.IsShort() && !f.Now.Before(r.Look)
	switch {
	case mayBeFull && (newRules || rested):
		return Upkeep{Action: UpkeepPrune, Reason: "writes to the store fail", Thorough: true}
	case r.NewSnapshot:
		return prune("the store has a new snapshot")
	case !r.Retry.IsZero() && !f.Now.Before(r.Retry):
		return prune("the last run failed")
	case f.Policy.Window <= 0:
		return Upkeep{Action: UpkeepWait, Reason: "without a window, only a snapshot lets backups expire"}
	case f.Leader.AwaitsSnapshot && !(f.Stores.FirstFails && needsSpace):
		return Upkeep{Action: UpkeepWait, Reason: "the epoch has no snapshot yet"}
	case needsSpace:
		return prune("the store is short of space")
	case r.NewTest:
		return prune("a restore test has passed")
	case hasRun && (newRules || r.PackingChanged):
		return prune("the rules for pruning or packing have changed")
	case r.NewLog && f.Now.After(r.Due):
		return prune("the log has grown")
	}
	return Upkeep{Action: UpkeepWait, Reason: "nothing has changed"}
}

func (f UpkeepFacts) pack() Upkeep {
	why := f.PackingHindrance()
	switch {
	case f.Policy.Window <= 0:
		return Upkeep{Action: UpkeepWait, Reason: "without a window, the log is not packed"}
	case why != "":
		return Upkeep{Action: UpkeepWait, Reason: why}
	case f.Space.HasStopped(), f.Run.ShortageHasLasted:
		return Upkeep{Action: UpkeepWait, Reason: "the store is short of space"}
	}
	return Upkeep{Action: UpkeepPack, Reason: "the old log may be packed"}
}

// PackingHindrance returns why the log must stay in segments, or "". The shipper feeds one store
// from the other's segments. Only the store that lags waits for longer than PackPatience.
func (f UpkeepFacts) PackingHindrance() string {
	switch s := f.Stores; {
	case s.OwnLags:
		return "this store is behind the other"
	case s.OtherLags && s.LagLasted < PackPatience:
		return "the other store is behind this one"
	}
	return ""
}
