package plan

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Decide says what this node does next, and why.
func Decide(o Observation) Decision {
	o.Ledger = Screen(o.Ledger, o.Disk)
	o = o.withAnswers()
	if o.Settings.BackupOnly {
		return WithStepData(o, decideBackups(o))
	}
	d := withHint(o, holdOwn(o, askAboutImpaired(o, rollBack(o, guardBootstrap(o, guardEpoch(o, decide(o)))))))
	return WithStepData(o, besideBackupOnly(o, d))
}

// decide chooses what to do; guardEpoch then decides whether a choice may leave the stored history.
// The order of the cases matters. Nothing touches an unread disk or another cluster's data. Data of
// an epoch that is over, a clone and damaged data are never served. A running etcd is left running.
// Local data comes before every way to do without it, and a bootstrap or a recovery comes last.
func decide(o Observation) Decision {
	switch {
	case o.Disk.CloneOf != "":
		return refuse("disk_clone", o.Disk.Detail)
	case o.Disk.State == cluster.DiskUnread && o.Disk.Damage == "":
		return wait("disk_unread", o.Disk.Detail)
	case o.OfAnother():
		return refuse("data_other_cluster", "the data directory says ", o.Disk.Stamp.Cluster, ", --cluster says ", o.Settings.Cluster)
	case o.Ledger.Foreign != "" && !o.Process.Running:
		return refuse("data_other_bootstrap", o.Ledger.Foreign)
	case overtaken(o, o.Disk), heardOvertaken(o):
		return yieldToTakeover(o)
	case fenced(o) && o.Disk.Damage == "":
		return succeed(o)
	case original(o) != "":
		return rejectClone(o)
	case o.Disk.Damage != "":
		return damaged(o)
	case o.Process.Running:
		return serve(o)
	case o.Process.Fatal.Index > 0 && o.endsAtFatal():
		return recovery(o)
	case o.Now.Before(o.Process.NotBefore):
		return wait("etcd_backoff", "until ", o.Process.NotBefore.UTC().Format(time.TimeOnly))
	case o.Disk.State == cluster.DiskElsewhere:
		return wait("unmanaged_etcd_down")
	case o.Disk.State == cluster.DiskData:
		return resume(o)
	case o.Self.Leaving:
		return wait("node_left")
	case dropsTLS(o) && o.Ledger.Checkpoint.Unknown(): // the members may have changed since the bootstrap
		return wait("ledger_unread")
	case dropsTLS(o):
		return refuse(codeTLSOmitted)
	case o.Ledger.Unfit != "" && !o.Ledger.Charter.Known():
		return refuse("store_unconditional", o.Ledger.Unfit)
	case o.Ledger.Charter.Unknown():
		return wait("ledger_unread")
	case o.Ledger.Charter.Absent():
		return found(o)
	case mayStartAsFounder(o):
		return execute(o)
	case isFounder(o) && o.Ledger.Mark.Unknown() && !o.quorumAnswers():
		return wait("start_record_unread")
	case unclaimed(o) && (o.quorumAnswers() || !ownMemberGivenUp(o)):
		return refuse("adopted_data_missing")
	case o.quorumAnswers():
		return join(o)
	}
	return recovery(o)
}

// quorumAnswers says that the agent beside a leader answers, or that several do
// and contradict each other: in both cases there is a cluster.
func (o Observation) quorumAnswers() bool {
	_, found, torn := o.keeper()
	return found || torn
}

// Led says that a cluster answers.
func Led(o Observation) bool { return o.quorumAnswers() }

// ownOrder returns what the local data's epoch is to the ledger's. Without either it is the same.
func ownOrder(o Observation) cluster.Order {
	if o.Disk.Stamp == nil || !o.Ledger.Charter.Known() {
		return cluster.Same
	}
	return o.Disk.Stamp.Place().Compare(o.Ledger.Charter.Value().Place())
}

// fenced reports that the local data is of an earlier epoch than the ledger's.
func fenced(o Observation) bool {
	return o.Disk.State == cluster.DiskData && ownOrder(o) == cluster.Earlier
}

// succeed ends our part in an older epoch: the data goes aside, unless the new
// charter makes it the seed.
func succeed(o Observation) Decision {
	c := o.Ledger.Charter.Value()
	detail := []any{"the local data is from epoch ", o.Disk.Epoch(), ", the current epoch is ", c.Epoch}
	seeds := c.Seed.Kind == cluster.SeedSurvivor && c.Seed.Survivor == o.Self.Name && c.Seed.Member == o.Disk.MemberID
	switch {
	case o.Process.Foreign:
		return refuse("old_epoch_unmanaged_etcd", detail...)
	case o.Process.Running:
		return do(VerbFence, "epoch_superseded", detail, StopEtcd{})
	case seeds && o.Staged != c.Epoch:
		return restoreOwnLog(o, detail)
	case seeds:
		return do(VerbRecover, "restore_from_disk", detail,
			SetDataAside{Label: aside(o.Disk.Epoch())}, WriteStartedMark{Epoch: c.Epoch}, InstallSeed{c.Epoch, founderIdentity(c.Epoch)})
	}
	return do(VerbFence, "epoch_superseded", detail, SetDataAside{Label: aside(o.Disk.Epoch())})
}

// CodeRestoredByHand is the reason for not starting etcd on data that `etcdutl snapshot restore` has made.
const CodeRestoredByHand Code = "data_restored_by_hand"

// codeResume is the reason for starting etcd on existing data. An agent reports it before etcd runs.
const codeResume Code = "data_usable"

// byHandRemedy is by whether there is a store.
var byHandRemedy = map[bool]string{
	true:  "move it away, DATA-DIR/etcd by default, and this node rejoins or recovers from the store; `quorate rewind --at REVISION` then goes back to the snapshot's state",
	false: "if the old cluster runs, move it away, DATA-DIR/etcd by default; to use it, restart every agent with a new --cluster, an empty --data-dir, and --etcd-data-dir set to it",
}

// crashLoop is how many ends in a row say that etcd will not stay up on its data.
const crashLoop = 3

// resume starts etcd on the data that is here, when that data is this
// cluster's and its member has not been removed. A store that is down, silent
// peers and a missing charter are no reason to leave data unserved: but a store
// that may be about to answer is heard first, or old data would serve until then.
func resume(o Observation) Decision {
	s, c := o.Disk.Stamp, o.Ledger.Charter
	k, found, _ := o.keeper()
	sameCluster := found && k.Etcd.ClusterID == o.Disk.ClusterID
	own, lostStamp := LostStamp(o)
	switch {
	case (c.Unknown() && o.Ledger.Asking || o.Copy.Asking && o.Copy.Failing == "") && o.Now.Sub(o.Self.Since) < ledgerPatience:
		return wait("epoch_check")
	case HeardOver(o) != "":
		return wait("later_epoch_ledger_unread", HeardOver(o))
	case lostStamp:
		return do(VerbAdopt, "data_moved", nil, AdoptData{own})
	case s == nil && c.Unknown():
		return wait("data_owner_unknown", stampRemedy)
	case s == nil && c.Known() && c.Value().Seed.ClusterID != o.Disk.ClusterID && o.Disk.Term == 1: // the first election makes term 2
		return refuse(CodeRestoredByHand, byHandRemedy[o.Settings.HasStore])
	case s == nil && c.Known() && c.Value().Seed.ClusterID != o.Disk.ClusterID:
		return refuse("data_other_cluster", "etcd cluster id ", o.Disk.ClusterID, ", not that of epoch ", o.epoch(), "; ", stampRemedy)
	case found && !sameCluster:
		return refuse("data_other_cluster", "etcd cluster id ", o.Disk.ClusterID, ", ", k.Name, " leads ", k.Etcd.ClusterID)
	case sameCluster && k.Etcd.Term >= o.Disk.Term && !listed(k.Members, o.Disk.MemberID):
		return do(VerbRejoin, "member_removed", []any{"member ", o.Disk.MemberID}, SetDataAside{Label: "removed"})
	}
	if o.drained() {
		return wait("drained_for_removal")
	}
	if o.Disk.Removed || !found && removedSince(o, o.me()) && !astray(o) {
		// Nobody will follow it, and it may not help to elect anyone: census counts
		// on that. Its log may yet be the newest that is left.
		return recovery(o)
	}
	// A member that the others have removed while a quorum lived ends at once, and
	// its log may yet be the newest that is left. One that never had an entry has
	// been stopped to make room.
	if d := recovery(o); d.Verb == VerbRecover && (o.Process.Crashes >= crashLoop || o.Disk.Index == 0) || d.Code == codeSurvivorFatal {
		return d
	}
	if reverted(o) || wouldRecover(o) && astray(o) { // these disks must not form a quorum
		return recovery(o)
	}
	if revertedWithoutLedger(o) {
		return do(VerbRecover, "rewrite_record", nil, RewriteCharter{Charter: s.Charter})
	}
	if d, held := delayStart(o); held {
		return d
	}
	v, roll := o.startsFor()
	return do(VerbStart, codeResume, nil, StartEtcd{State: "resume", Charter: stampCharter(o), Version: v, Roll: roll})
}

func stampCharter(o Observation) cluster.Charter {
	if s := o.Disk.Stamp; s != nil {
		return s.Charter
	}
	return o.Ledger.Charter.Value()
}

func listed(members []cluster.Member, id cluster.MemberID) bool {
	_, ok := cluster.ByID(members, id)
	return ok
}

// serve watches over a running etcd, and restarts it when it must and nothing
// else is to be done.
func serve(o Observation) Decision { return announce(o, elect(o, takeTurn(o, attend(o)))) }

// attend is serve but for restarts: the leader's agent keeps the house, the
// others follow, and without a leader somebody must ask whether one can ever
// come back.
func attend(o Observation) Decision {
	e, c := o.Etcd.Value(), o.Ledger.Charter
	adopted := c.Value().Seed.Kind == cluster.SeedAdopted && c.Value().Seed.ClusterID == o.Disk.ClusterID
	k, found, torn := o.keeper()
	switch {
	case o.Disk.State == cluster.DiskData && o.Disk.Stamp == nil && adopted:
		return claimData(o)
	case HeardOver(o) != "" && !o.Process.Foreign:
		return do(VerbFence, "later_epoch_reported", []any{HeardOver(o)}, StopEtcd{})
	case found && !o.Process.Foreign && o.Disk.State == cluster.DiskData && k.Etcd.ClusterID == o.Disk.ClusterID &&
		k.Etcd.Term >= o.Disk.Term && !listed(k.Members, o.Disk.MemberID):
		return do(VerbRejoin, "member_removed", []any{"member ", o.Disk.MemberID}, StopEtcd{})
	case o.drained() && !o.Process.Foreign && Torn(o) == "" && o.othersStay(o.Disk.MemberID):
		return do(VerbDrain, "drain_self", []any{"member ", o.Disk.MemberID}, StopEtcd{})
	case o.IsKeeper() && (torn || found && k.Etcd.ClusterID != e.ClusterID):
		return refuse("two_clusters")
	case o.Ledger.Foreign != "":
		return refuse("etcd_wrong_epoch", o.Ledger.Foreign)
	case o.IsKeeper() && !inForce(o):
		return refuse("etcd_wrong_epoch", "current epoch ", o.epoch(), ", the local data is from epoch ", o.Disk.Epoch())
	case o.IsKeeper():
		return keep(o)
	case e.Healthy && e.Learner:
		return do(VerbServe, "serving_learner", nil)
	case e.Healthy:
		return do(VerbServe, "serving_voter", nil)
	case startedBehind(o):
		return do(VerbFence, "disk_behind_stopping", nil, StopEtcd{})
	case o.UnhealthySince.IsZero() || o.Now.Sub(o.UnhealthySince) < o.Settings.recoveryGrace() && !quorumEnded(o):
		return wait("etcd_not_ready")
	case found:
		return wait("leader_not_followed", k.Name, " leads")
	}
	return recovery(o)
}

// inForce reports that the running etcd is of the current epoch, as far as the ledger tells. A
// ledger that is unread, or has lost that epoch, is no reason to doubt it.
func inForce(o Observation) bool {
	switch c := o.Ledger.Charter; {
	case !c.Known():
		return o.Ledger.Foreign == ""
	case o.Disk.Stamp == nil:
		return c.Value().Seed.ClusterID == o.Etcd.Value().ClusterID
	}
	return ownOrder(o) == cluster.Same || ownOrder(o) == cluster.Later
}

// claimData stamps an adopted member's data. The mark comes first: from then on
// an empty disk here is a lost one, and not one whose data is elsewhere.
func claimData(o Observation) Decision {
	c := o.Ledger.Charter.Value()
	d := do(VerbAdopt, "adopt_data", nil, AdoptData{c})
	if !o.Ledger.Mark.Known() {
		d.Steps = append([]Step{WriteStartedMark{Epoch: c.Epoch}}, d.Steps...)
	}
	return d
}

func aside(e cluster.Epoch) string { return "epoch-" + itoa(e) }
