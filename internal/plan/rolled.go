package plan

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Rolled is what this node has done for rolls. It is kept beside the data, and
// durable before what follows from it.
type Rolled struct {
	// Turn is the entry for which etcd was stopped last, until it is started: what
	// follows is that start, and no other may be the new version's first.
	Turn   uint64          `json:"turn,omitempty"`
	Size   int64           `json:"size,omitempty"`   // of the database when that turn was taken, in bytes
	Number uint64          `json:"number,omitempty"` // the entry for which etcd was started last
	At     time.Time       `json:"at,omitzero"`      // when; this agent's start, if etcd was not up by then
	Runs   cluster.Version `json:"runs,omitzero"`    // what was started last
	Before cluster.Version `json:"before,omitzero"`  // what ran before that start; after a failure, what was started last
	Up     bool            `json:"up,omitempty"`     // it has been healthy since
	Flags  bool            `json:"flags,omitempty"`  // it was started with flags that had not worked before
	// Failed says that it was not, in time: it went back to Before.
	Failed *cluster.RollFailure `json:"failed,omitempty"`
}

// AfterStart returns the record once step s starts etcd as version v. newFlags says that its flags
// have not worked before. The start counts for a roll only if v is what the roll wants.
func (r Rolled) AfterStart(s StartEtcd, v cluster.Version, newFlags bool, now time.Time) Rolled {
	// A member that was replaced during a roll rejoins on the old version, and takes a second turn.
	attempt := s.Roll > r.Number || s.Roll > 0 && s.Roll == r.Turn
	if attempt && (s.Version.Zero() || s.Version == v) {
		return Rolled{Number: s.Roll, At: now, Runs: v, Before: r.Runs, Flags: newFlags, Size: r.Size}
	}
	if r.onTrial() && r.Runs != r.Before && s.State != "resume" && v != r.Runs {
		r.Failed = &cluster.RollFailure{Number: r.Number, Why: fmt.Sprintf("etcd %s: the member was replaced before it became healthy", r.Runs)}
	}
	if r.Failed != nil {
		r.Before = v // it goes back only once
	}
	r.Turn, r.Runs = 0, v
	return r
}

// onTrial reports that a roll has restarted etcd, which has neither been healthy nor been given up.
func (r Rolled) onTrial() bool { return !r.Before.Zero() && !r.Up && r.Failed == nil }

// RollStale is why our etcd must restart for the newest roll, without since
// when. An etcd that runs what the roll wants has been rolled, however it came to.
func RollStale(o Observation) cluster.Stale {
	r, rolled, runs := o.Ledger.Roll.Value(), o.Process.Rolled, versionOf(o.Etcd.Value())
	switch {
	case !r.Open() || Preparing(r) || o.outlived(r):
		return cluster.Stale{}
	case r.Hop.Zero() && rolled.Number >= r.Number:
		return cluster.Stale{}
	case !r.Hop.Zero() && (runs.Zero() || reached(r, runs)):
		return cluster.Stale{}
	case rolled.Failed != nil && rolled.Failed.Number == r.Number:
		return cluster.Stale{} // the keeper ends it
	}
	return cluster.Stale{Why: cluster.StaleReason(fmt.Sprint("roll ", r.Ordinal())), Roll: r.Number}
}

// outlived says that the roll was ordered for a cluster that is over: what its
// members ran, and what was backed up, is no more.
func (o Observation) outlived(r cluster.Roll) bool { return r.Epoch < o.epoch() }

// reached says that an etcd of version v runs what the roll's hop wants. An
// upgrade takes nobody down a minor: who is beyond it has come by another way.
func reached(r cluster.Roll, v cluster.Version) bool {
	return v == r.Hop || r.Kind == cluster.RollUpgrade && minor(r.Hop).Less(minor(v))
}

// Preparing says that the roll has not begun its first hop.
func Preparing(r cluster.Roll) bool {
	return r.Hop.Zero() && (r.Kind == cluster.RollUpgrade || r.Kind == cluster.RollDowngrade)
}

// versionOf is what an etcd says that it runs; zero when it does not answer.
func versionOf(e cluster.EtcdState) cluster.Version {
	v, _ := cluster.ParseVersion(e.Version)
	return v
}

// How long an etcd that was started for a roll may take to be healthy.
const (
	upLimit      = 2 * time.Minute
	crashedLimit = time.Minute // once it has ended twice
	flagsEnd     = 5           // times with flags that have not worked yet: some seconds
	slowRead     = 10 << 20    // bytes a second of its database: while it runs it has that much longer
)

// comesUp says whether the etcd that was started for a roll is well, or may yet be.
// One that nothing ran before has no way back: a newcomer takes as long as its data
// takes to come, and the keeper sees to one that gets no nearer.
func (o Observation) comesUp() (yes bool, why string) {
	p := o.Process.Rolled
	took, limit := o.Now.Sub(p.At), upLimit
	if o.Process.Running {
		limit += time.Duration(p.Size/slowRead) * time.Second
	}
	switch {
	case !p.onTrial() || o.Process.Foreign || o.Etcd.Value().Healthy:
		return true, ""
	case took >= crashedLimit && o.Process.Crashes >= 2, p.Flags && o.Process.Crashes >= flagsEnd:
		return false, fmt.Sprintf("it exited %d times", o.Process.Crashes)
	case took >= limit:
		return false, fmt.Sprintf("it was not healthy within %s", limit)
	}
	return true, ""
}

// rollBack ends a roll at this node, if its etcd does not come up: the version
// that ran before is started again, with the flags that have worked. No pause keeps it from that.
func rollBack(o Observation, d Decision) Decision {
	ok, why := o.comesUp()
	if ok || d.Verb == VerbRefuse || o.Disk.State != cluster.DiskData {
		return d
	}
	p := o.Process.Rolled
	steps := []Step{GiveUpRoll{p.Number, fmt.Sprintf("etcd %s: %s", p.Runs, why)}}
	if o.Process.Running && (p.Before != p.Runs || p.Flags) { // first: nobody would stop it once it is given up
		steps = append([]Step{StopEtcd{}}, steps...)
	}
	return do(VerbRoll, "roll_back", []any{why, "; ", p.Before, " ran before"}, steps...)
}

// joinsFor is the entry for which an etcd counts that is started for the first
// time: a restart later would change nothing.
func (o Observation) joinsFor() uint64 {
	if r := o.Ledger.Roll.Value(); r.Open() && r.Kind == cluster.RollRestart && !o.outlived(r) {
		return r.Number
	}
	return 0
}

// startsFor is how a start of etcd on data that is here counts for a roll: in its
// turn as the version that the roll wants, again and again until that is up or
// given up; back as what ran before, if it was; else as ever, which is all that a
// mere restart asks for.
func (o Observation) startsFor() (cluster.Version, uint64) {
	r, p := o.Ledger.Roll.Value(), o.Process.Rolled
	switch {
	case p.Failed != nil && p.Failed.Number == p.Number && p.Runs != p.Before:
		return p.Before, 0
	case !r.Open() || Preparing(r) || o.outlived(r):
		return cluster.Version{}, 0
	case p.Turn == r.Number, p.Number == r.Number && !p.Up && p.Failed == nil:
		return r.Hop, r.Number
	}
	return cluster.Version{}, o.joinsFor()
}
