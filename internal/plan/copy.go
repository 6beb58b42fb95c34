package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Copy is what a node knows of the second store. The zero value means that there is none.
//
// A takeover exchanges the roles of the two stores. Agents follow it by themselves, so the rest of
// an Observation is always about the store that holds the role now.
type Copy struct {
	Configured bool `json:"configured,omitempty"`
	// Takeovers is the number of the newest takeover that this node has followed.
	Takeovers uint64 `json:"takeovers,omitempty"`
	// TakenAt is the epoch that was current at that takeover. 0: not known.
	TakenAt cluster.Epoch `json:"taken_at,omitempty"`
	// Asking says that the copy has not been read yet, or that it records a newer takeover.
	Asking bool `json:"asking,omitempty"`
	// Failing is why the copy cannot be read or written, or must not be used.
	Failing string `json:"failing,omitempty"`
	// Missing says that it fails because its bucket or directory does not exist.
	Missing bool `json:"missing,omitempty"`
	// StoreDown says that the cluster's store has not answered for some seconds.
	StoreDown bool `json:"store_down,omitempty"`
	// Charter is the copy's newest bootstrap record.
	Charter cluster.Fact[cluster.Charter] `json:"charter"`
	// Claims are those in the copy, on the same epoch as Observation.Fence.
	Claims Fence `json:"claims"`
	// Backup is the newest snapshot that any agent knows, in either store. Its key is empty for none.
	Backup cluster.Backup `json:"backup,omitzero"`
}

// Overtakes reports that an epoch is unknown to the takeover that this node follows. It began in
// the former store, and ends no other epoch.
func (c Copy) Overtakes(p cluster.Place) bool {
	return c.TakenAt > 0 && p.Compare(cluster.Place{Takeovers: c.Takeovers, Epoch: c.TakenAt + 1}) == cluster.Overtaken
}

// NoTakeoverNeeded is why a takeover is refused while a quorum can return.
const NoTakeoverNeeded = "enough members respond with their data for a quorum; once they have one, `quorate swap-stores` makes the second store the cluster's store"

// copyObstacle returns why the second store holds the next epoch back. The members may reach only
// that store, it may hold later writes than the first, and a takeover may have happened there. So an
// epoch begins without its answer only if an operator says so. A first bootstrap also does
// without a copy that has not been created yet.
func copyObstacle(o Observation) (Decision, bool) {
	c, authorized := o.Copy, o.toldWhatIsLost()
	switch {
	case o.Ledger.Checkpoint.Value().Copied && !authorized:
		return refuse("ledger_is_copy"), true
	case !c.Configured:
		return Decision{}, false
	case !o.Ledger.Charter.Known() && c.Charter.Known():
		return refuse("copy_has_cluster", "epoch ", c.Charter.Value().Epoch), true
	case c.Failing != "" && !o.Ledger.Charter.Known() && !c.Missing:
		return refuse("copy_unchecked", c.Failing), true
	case c.Failing != "" && o.Ledger.Charter.Known() && !authorized:
		return refuse("copy_unanswered", c.Failing), true
	case c.Failing != "":
		return Decision{}, false
	case c.Asking:
		return wait("copy_unread"), true
	}
	return laterInCopy(o)
}

// copyAhead returns the copy's epoch if that is later than the store's and the local data's, or 0.
// Either the store has lost it, or a drill has written it.
func copyAhead(o Observation) cluster.Epoch {
	own, theirs := o.Ledger.Charter.Value().Place(), o.Copy.Charter.Value().Place()
	if o.Disk.Epoch() > own.Epoch {
		own = o.Disk.Stamp.Place()
	}
	if own.Compare(theirs) != cluster.Earlier || o.Copy.Overtakes(theirs) {
		return 0
	}
	return theirs.Epoch
}

func laterInCopy(o Observation) (Decision, bool) {
	e := copyAhead(o)
	return refuse("copy_has_later_epoch", "epoch ", e, ", begun by ", o.Copy.Charter.Value().By), e > 0
}

// tookOver reports that an operator has ordered a takeover, and that every discovered peer has been
// asked since. The order names every member that did not respond, so there is nobody to wait for.
func tookOver(o Observation) bool {
	return o.Ledger.Verdict.Value().FromCopy && !o.Process.Surveying && len(o.Untried) == 0
}

// overtaken reports that the data is of an epoch that began in the former store after a takeover,
// or that the copy had not heard of. Its number says nothing, because the takeover may use it again.
func overtaken(o Observation, d cluster.Disk) bool {
	s := d.Stamp
	return s != nil && (replaces(o.Ledger.Charter.Value(), s) || s.Epoch > o.epoch() && o.Copy.Overtakes(s.Place()))
}

// replaces reports that c has overtaken the stamped epoch.
func replaces(c cluster.Charter, s *cluster.Stamp) bool {
	return s.Place().Compare(c.Place()) == cluster.Overtaken
}

// heardOvertaken reports that another agent has data of an epoch that replaces the local data's.
// This node may reach that agent and not its store. While both stores answer, they decide instead:
// the other agent may run a recovery drill on a third.
func heardOvertaken(o Observation) bool {
	s := o.Disk.Stamp
	if s == nil || !o.Copy.Configured || o.Copy.Failing == "" && !o.Copy.StoreDown && o.Ledger.Charter.Known() {
		return false
	}
	return slices.ContainsFunc(o.Reports, func(r cluster.Report) bool {
		theirs := r.Disk.Stamp
		return theirs != nil && replaces(theirs.Charter, s)
	})
}

// yieldToTakeover ends an overtaken epoch. Its data may be the best that is left, so it stays in
// place until an operator decides to recover without it.
func yieldToTakeover(o Observation) Decision {
	detail := []any{"epoch ", o.Disk.Epoch()}
	switch known := o.Ledger.Charter.Known() && overtaken(o, o.Disk); {
	case o.Process.Foreign:
	case o.Process.Running:
		return do(VerbFence, "epoch_overtaken", detail, StopEtcd{})
	case known && givenUpHere(o):
		return do(VerbFence, "epoch_overtaken", detail, SetDataAside{Label: aside(o.Disk.Epoch())})
	case known && !o.quorumLives():
		detail = append(detail, "; if the other is lost, ", recoverCommand(toGiveUp(o)), " quarantines this data and restores from the store")
	}
	return refuse("epoch_overtaken", detail...)
}

// givenUpHere reports that an operator has ordered a recovery at an agent that responds here, and so
// could see this node's data. The takeover's own order came before that data was known.
func givenUpHere(o Observation) bool {
	v := o.Ledger.Verdict.Value()
	return o.toldWhatIsLost() && !v.FromCopy && slices.ContainsFunc(o.answers(), func(r cluster.Report) bool { return r.Name == v.Via })
}

// backUpToCopy keeps the snapshots going while the store is down. The ledger may be unread then, so
// it goes by what the agents remember.
func backUpToCopy(o Observation, h house) (Decision, bool) {
	if !o.Copy.StoreDown || o.Copy.Failing != "" {
		return Decision{}, false
	}
	o.Ledger.Ready, o.Ledger.Backup = cluster.Known(cluster.ReadyMark{}), cluster.Known(o.Copy.Backup)
	o.Ledger.FullWanted = o.Ledger.FullWanted || o.Copy.Backup.Key == ""
	return backUp(o, h)
}

// OwnCharter returns the bootstrap record in force: the ledger's or, while that is unread, the one
// that the local data was made for. Its epoch is 0 if there is neither.
func OwnCharter(o Observation) cluster.Charter {
	if s := o.Disk.Stamp; o.Ledger.Charter.Unknown() && s != nil && !o.OfAnother() {
		return s.Charter
	}
	return o.Ledger.Charter.Value()
}

// BackupCharter returns the record of the epoch that backups are stored for. While the store is
// unread, the copy vouches for the local data's.
func BackupCharter(o Observation) cluster.Fact[cluster.Charter] {
	if o.Ledger.Charter.Unknown() && o.Ledger.Foreign == "" && o.Copy.Charter.Known() && o.Copy.Charter.Value().Nonce == OwnCharter(o).Nonce {
		return o.Copy.Charter
	}
	return o.Ledger.Charter
}

// CopyConflict says why a store whose newest bootstrap record is theirs must not be used as the copy
// of a cluster whose record is own, or returns "". takeovers is the newest that this node follows.
func CopyConflict(own, theirs cluster.Charter, takeovers uint64) string {
	next := cluster.Place{Takeovers: takeovers, Epoch: own.Epoch + 1}
	switch order := theirs.Place().Compare(own.Place()); {
	case own.Epoch == 0:
	case order == cluster.AnotherCluster:
		return "it holds " + describeEpoch(theirs) + ", but this is " + describeEpoch(own) +
			"; its backups may be the ones that you need, so use another --backup-copy, or see `quorate manual second-store`"
	case theirs.Epoch == own.Epoch && theirs.Nonce != own.Nonce, order == cluster.Rival, theirs.Place().Compare(next) == cluster.Overtaken:
		return fmt.Sprintf("it holds another epoch %d, which %s began and whose writes may be nowhere else; use another --backup-copy", theirs.Epoch, theirs.By)
	}
	return ""
}

// AsTakenOver returns the facts as they would be after a takeover, and the members that it would
// declare lost: all that do not respond with their original data. l is what the copy holds.
func AsTakenOver(o Observation, l Ledger) (_ Observation, lost []string) {
	if own := o.Ledger; own.Charter.Value().Epoch >= l.Charter.Value().Epoch && own.Charter.Known() {
		if own.Charter.Value().Epoch > l.Charter.Value().Epoch || own.Checkpoint.Known() {
			l.Checkpoint = own.Checkpoint
		}
		l.Charter = own.Charter
	}
	if stamped := newestStamp(o); stamped.Epoch > l.Charter.Value().Epoch {
		l.Charter, l.Checkpoint = cluster.Known(stamped), cluster.Absent[cluster.Checkpoint]()
	}
	if l.Checkpoint.Unknown() {
		l.Checkpoint = cluster.Absent[cluster.Checkpoint]()
	}
	if o.Ledger.Lock.Value().Number > l.Lock.Value().Number {
		l.Lock = o.Ledger.Lock
	}
	l.Ready, l.Mark = cluster.Known(cluster.ReadyMark{}), cluster.Known(cluster.StartedMark{DiskID: "not known"})
	l.Roll, l.Verdict = cluster.Absent[cluster.Roll](), cluster.Absent[cluster.Verdict]()
	o.Ledger, o.Fence, o.Copy = l, Fence{}, Copy{Takeovers: o.Copy.Takeovers + 1}
	lost = toGiveUp(o)
	slices.SortFunc(lost, cmp.Compare)
	return o, lost
}
