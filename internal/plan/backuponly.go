package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// This file decides for a cluster that someone else runs, wholly or in part.

// OnlyBacksUp is the list of steps that an agent with --backup-only may take. Each one only
// reads etcd, or writes to the store.
func OnlyBacksUp(s Step) bool {
	switch s := s.(type) {
	case WriteCharter:
		return s.Charter.Seed.Kind == cluster.SeedAdopted
	case RewriteCharter, WriteReadyMark, WriteCheckpoint, TakeBackup, CompareHashes:
		return true
	}
	return false
}

// sparesOthers is the list of steps that the other agents may take beside one with --backup-only.
func sparesOthers(s Step) bool {
	switch s.(type) {
	case AdoptData, WriteStartedMark, StartEtcd, StopEtcd, MarkClone, SetDataAside, LapseVerdict, HoldMachine, AnnounceReady:
		return true
	}
	return OnlyBacksUp(s)
}

func (d Decision) takesOnly(allowed func(Step) bool) bool {
	return !slices.ContainsFunc(d.Steps, func(s Step) bool { return !allowed(s) })
}

// decideBackups is the whole decision of an agent with --backup-only.
func decideBackups(o Observation) Decision {
	switch l := o.Ledger; {
	case !o.Process.Running:
		return wait("backup_only_etcd_down")
	case !o.Etcd.Value().Healthy:
		return wait("etcd_not_ready")
	case l.Foreign != "" && l.Asking:
		return wait("backup_only_comparing", l.Foreign)
	case l.Foreign != "":
		return refuse("store_other_cluster", l.Foreign)
	case !o.IsKeeper():
		return do(VerbServe, "backup_only", nil)
	case l.Charter.Absent():
		return recordCluster(o)
	case l.Ready.Absent():
		return do(VerbKeep, "epoch_ready", nil, WriteReadyMark{Epoch: o.epoch()})
	}
	return keepBackups(o, do(VerbKeep, "backup_only", nil))
}

// recordCluster writes the record that an adoption would, so that a later adoption continues the backups.
func recordCluster(o Observation) Decision {
	if s := o.Disk.Stamp; s != nil {
		return do(VerbKeep, "rewrite_record", nil, RewriteCharter{Charter: s.Charter})
	}
	d, _ := declare(o, house{})
	if len(d.Steps) == 0 {
		return d
	}
	return guardEpoch(o, do(VerbKeep, "backup_only_record", nil, d.Steps...))
}

// keepBackups returns the work on backups that is due, or else idle. Snapshots come before the member
// list, which the ledger refuses for a moment after a restore has lowered the Raft term.
func keepBackups(o Observation, idle Decision) Decision {
	h, rules := survey(o), []func(Observation, house) (Decision, bool){backUpToCopy, startHistory, backUp, declare}
	if !o.Ledger.Lock.Value().Held(o.Now) {
		rules = append(rules, compare)
	}
	for _, rule := range rules {
		if d, due := rule(o, h); due && d.takesOnly(OnlyBacksUp) {
			return d
		}
	}
	return idle
}

// coordinatesBackups reports that this agent orders the snapshots. That is the leader's agent, or else
// the first one by name. If agents do not hear each other, each does it, which costs only extra snapshots.
func (o Observation) coordinatesBackups() bool {
	switch {
	case !o.Etcd.Value().Healthy, !o.Members.Known(), o.Ledger.Foreign != "":
		return false
	case o.leads():
		return true
	}
	return o.Now.Sub(o.Self.Since) >= ReportFresh && !slices.ContainsFunc(o.Reports, func(r cluster.Report) bool {
		precedes := r.BackupOnly && r.Name < o.Self.Name || r.Etcd.Leader == r.Etcd.MemberID
		return precedes && r.Members != nil && r.Stall == "" && (r.Keeper || r.Blocked == "")
	})
}

// blocked says why an agent with --backup-only cannot back up its running etcd, or returns "".
func blocked(o Observation, d Decision) string {
	switch {
	case !o.Settings.BackupOnly:
	case o.Etcd.Value().Denied:
		return "etcd's authentication rejects the agent; set --etcd-user and --etcd-password-file to a user with the root role"
	case d.Verb == VerbRefuse, d.Code == "backup_only_comparing":
		return d.Reason + " (" + d.Detail + ")"
	case o.Etcd.Value().Learner && len(o.Reports) == 0:
		return "etcd is a learner, which gives no snapshots; run an agent on a voter"
	case o.Etcd.Known() && o.Disk.State != cluster.DiskData && o.Settings.ShipEvery > 0:
		return "only snapshots are taken, because " + o.Disk.Detail
	}
	return ""
}

// EtcdID returns the cluster ID of the local etcd or its data, or 0.
func EtcdID(o Observation) cluster.ClusterID {
	return cmp.Or(o.Etcd.Value().ClusterID, o.Disk.ClusterID)
}

// HeardBackupOnly adds this round's reports to the last round's result. It stays nil in a cluster without that flag.
func HeardBackupOnly(o Observation, last map[cluster.MemberID]bool) map[cluster.MemberID]bool {
	if last == nil && o.Ledger.Checkpoint.Value().BackupOnly == nil && !slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return r.BackupOnly }) {
		return nil
	}
	heard := map[cluster.MemberID]bool{}
	maps.Copy(heard, last)
	for _, r := range o.Reports {
		heard[cmp.Or(r.Etcd.MemberID, r.Disk.MemberID)] = r.BackupOnly
	}
	delete(heard, 0)
	return heard
}

// backupOnlyAmong prefers what this agent has heard to the stored list, which a new leader has not read lately.
func backupOnlyAmong(o Observation, members []cluster.Member) []string {
	var known []string
	for _, m := range members {
		if is, heard := o.HeardBackupOnly[m.ID]; is || !heard && slices.Contains(o.Ledger.Checkpoint.Value().BackupOnly, m.Label()) {
			known = append(known, m.Label())
		}
	}
	return withAgents(o, members, known, func(r *cluster.Report) bool { return r.BackupOnly })
}

// BackupOnlyMembers names the members that someone else still runs, unless an operator has declared them lost.
func BackupOnlyMembers(o Observation) []string {
	members := KnownMembers(o)
	if len(members) == 0 {
		members = o.Ledger.Checkpoint.Value().Members
	}
	return slices.DeleteFunc(backupOnlyAmong(o, members), func(name string) bool { return slices.Contains(o.Ledger.Verdict.Value().Lost, name) })
}

// besideBackupOnly limits an agent to its own member and the backups while there are such members.
func besideBackupOnly(o Observation, d Decision) Decision {
	if d.takesOnly(sparesOthers) {
		return d
	}
	switch names := BackupOnlyMembers(o); {
	case len(names) == 0:
		return d
	case o.IsKeeper():
		return keepBackups(o, wait("backup_only_members", join2(names)))
	default:
		return wait("backup_only_members", join2(names))
	}
}
