package replay

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// Plan is what a restore is made of: a full snapshot, and the segments after it.
type Plan struct {
	Cut  Cut            `json:"-"`
	Base cluster.Backup `json:"snapshot"`
	// From is what the first segment continues, Last where the last one ends. With
	// no segment both are zero.
	From     cluster.LogEnd `json:"log_from"`
	Last     cluster.LogEnd `json:"log_to"`
	Segments int            `json:"segments"`
	Bytes    int64          `json:"segment_bytes"` // as stored
	Etcd     string         `json:"etcd_version"`  // that took the snapshot; the log is of its minor, or cannot be replayed
	// Broken says why the chain is not read to the cut, or to the end that it once
	// had. What was written behind that is lost, so a restore asks a person first. It
	// is empty when the cut surely lies before the damage.
	Broken string `json:"broken,omitempty"`
	// Passed are newer backups than the snapshot that cannot be used.
	Passed []Passed `json:"passed_over,omitempty"`

	// Abandoned says that the plan's history is salvaged, or that a later one of its epoch has replaced it.
	Abandoned bool `json:"abandoned,omitempty"`
	// Quiet is the revision that the replay must reach to show that no key changed between the
	// end of the log and the requested time. It is 0 if there is no doubt either way.
	Quiet int64 `json:"quiet_revision,omitempty"`
	// Exact is the revision at one index, if the caller knows it. It settles entries in doubt.
	Exact chain.Bound `json:"-"`

	fixed     bool           // by a bootstrap record: nothing after its end may decide the result
	committed uint64         // of a salvaged history: the last entry that is known to be committed
	open      bool           // nothing is stored of the time after the plan's end
	past      bool           // a later epoch has begun
	hole      string         // a moment's, of which nothing is stored
	next      string         // names the first snapshot after the cut, for errors
	latest    uint64         // of a moment's: the last entry that was surely there by then; 0: the log does not tell
	state     chain.Sighting // of a moment's: what the log says of the plan's end
	newer     string         // Broken, of a newer chain than the plan's
	stored    chain.Chain    // the segments

	upgrades []uint64         // the segments, as far as Whole has read, at which the etcd version changes
	problems []backup.Problem // Passed is computed from these and rejected
	rejected []Rejected
}

// IsUnconfirmed reports whether an entry of the plan may never have been committed, and so never acknowledged.
func (p Plan) IsUnconfirmed(index uint64) bool { return p.committed > 0 && index > p.committed }

// Unconfirmed warns of a result that includes such entries, or returns "".
func (r Result) Unconfirmed() string {
	if !r.Plan.IsUnconfirmed(r.Index) {
		return ""
	}
	return fmt.Sprintf("this state includes writes that may never have been acknowledged; %s@index=%d is the state before them", LineOf(r.Plan.Base), r.Plan.committed)
}

// Warnings returns what the replay could not confirm.
func (r Result) Warnings() (all []string) {
	if r.Mismatch != nil {
		all = append(all, r.Mismatch.Error())
	}
	if r.unsettled != "" {
		all = append(all, r.unsettled)
	}
	return all
}

// Backup is the plan's snapshot, with the end of its log.
func (p Plan) Backup() cluster.Backup {
	b := p.Base
	if p.Segments > 0 {
		b.Log = p.Last
	}
	return b
}

// Damage is Broken, of the plan's chain or of a newer one: the log may go on
// behind it.
func (p Plan) Damage() string { return cmp.Or(p.Broken, p.newer) }

// Passed is a backup that is passed over for an older one, and why.
type Passed struct {
	Key string `json:"key"`
	Why string `json:"why"`
	// Lost says that the plan may lack what it holds: neither does the log reach so
	// far, nor did the cut ask for a moment that is reached exactly.
	Lost bool `json:"lost,omitempty"`
	// Wants is the revision that the log must make for nothing of it to be lost: what a
	// segment tells is a lower bound, and so only a replay says; see Lacks. 0: it is known.
	Wants int64 `json:"wants_revision,omitempty"`
}

// Next is a clause for an error, which names the first snapshot after the cut. It is empty if there is none.
func (p Plan) Next() string { return p.next }

// End is the index where the plan ends.
func (p Plan) End() uint64 {
	if p.endsInSegment() {
		return p.latest
	}
	return max(p.Last.Index, p.Base.Index)
}

// EndCut is End as people type it. In each epoch indexes begin anew, so of one that is
// over they name that, too.
func (p Plan) EndCut() string {
	if p.Abandoned {
		return fmt.Sprintf("%s@index=%d", LineOf(p.Base), p.End())
	}
	if p.past {
		return fmt.Sprintf("index=%d/%d", p.Base.Epoch, p.End())
	}
	return fmt.Sprintf("index=%d", p.End())
}

// Reaches is the moment of the last write that is surely in it, by the clock of
// the node that shipped it or took the snapshot.
func (p Plan) Reaches() time.Time {
	switch {
	case p.endsInSegment():
		return p.state.At
	case p.Segments > 0:
		return p.Last.At
	}
	return p.Base.At
}
