package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// damaged decides for a node whose data etcd cannot use. The data stays in place until its member
// is removed, its writes are shown to exist elsewhere, or an operator gives it up. Once it is
// quarantined the disk is empty, and the rules for a lost disk apply.
func damaged(o Observation) Decision {
	d, lock := o.Disk, o.Ledger.Lock
	quarantine := func(reason Code) Decision {
		return do(VerbRejoin, reason, []any{d.Damage}, SetDataAside{Label: "damaged"})
	}
	k, _, _ := o.keeper()
	isOurs := func(m cluster.Member) bool { return isDataOf(d, m) }
	// After a revert, the leader's term may be below ours although its list is the newer one.
	listIsNewer := k.Etcd.Term >= d.Term || k.Etcd.Applied >= d.Index
	switch v := sortVoters(o); {
	case o.Process.Foreign:
		return refuse("damaged_unmanaged_etcd", d.Damage)
	case o.Process.Running:
		return do(VerbRejoin, "damaged_stopping", []any{d.Damage}, StopEtcd{})
	case sameCharter(d, k.Disk) && listIsNewer && !slices.ContainsFunc(k.Members, isOurs):
		return quarantine("damaged_member_removed")
	case d.Epoch() < o.epoch() && (o.Ledger.Charter.Value().Seed.Survivor != o.Self.Name || o.Staged == o.epoch()):
		return quarantine("damaged_old_epoch")
	case o.quorumLives():
		return wait("damaged_awaits_removal", d.Damage)
	case lock.Unknown(), o.Ledger.Checkpoint.Unknown():
		return wait("damaged_ledger_unread", d.Damage)
	case lock.Value().Held(o.Now):
		return wait("damaged_paused", d.Damage)
	case slices.Contains(o.Ledger.Verdict.Value().Lost, o.Self.Name):
		return quarantine("damaged_given_up")
	case d.Epoch() >= o.epoch() && len(v.current)+len(v.behind)+len(v.silent) >= v.quorum && !reverted(o):
		return wait("damaged_awaits_quorum", d.Damage)
	case o.Settings.AutoRecover && o.Settings.HasLedger() && heldElsewhere(o):
		return quarantine("damaged_writes_safe")
	}
	return refuse("damaged_no_quorum", append([]any{d.Damage, "; "}, atRisk(o)...)...)
}

// heldElsewhere reports that a verified backup with its log, or another member's disk, has every
// acknowledged write of our damaged disk.
func heldElsewhere(o Observation) bool {
	if o.Disk.LastWrite == 0 {
		return false
	}
	if b, ok := verifiedBackup(o); ok && b.Epoch == o.Disk.Epoch() && b.Stored().Index >= o.Disk.LastWrite {
		return true
	}
	return slices.ContainsFunc(intactDisks(o), func(r cluster.Report) bool {
		// Damage shows only when etcd exits, so the other etcd must have run for a while.
		tried := r.Etcd.Running && r.Crashes == 0 && r.At.Sub(r.Launched) >= o.Settings.damageShows()
		asNew := cmp.Or(cmp.Compare(r.Disk.Term, o.Disk.Term), cmp.Compare(r.Disk.Index, o.Disk.Index)) >= 0
		return tried && (asNew || r.Disk.Commit >= o.Disk.LastWrite)
	})
}

func verifiedBackup(o Observation) (cluster.Backup, bool) {
	return o.Ledger.Backup.Value(), o.Ledger.Backup.Known() && !o.Ledger.Unread && !o.Ledger.Outdone
}

// intactDisks returns the other nodes that hold our epoch's data without known damage.
func intactDisks(o Observation) []cluster.Report {
	return slices.DeleteFunc(slices.Clone(o.Reports), func(r cluster.Report) bool { return !holdsLog(o, r.Disk) || r.Disk.Damage != "" })
}

// atRisk says what a recovery without the damaged disks would lose, and gives its command.
func atRisk(o Observation) []any {
	var names []string
	for _, r := range o.answers() {
		if r.Disk.Damage != "" {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	command, held := recoverCommand(names), "how far this disk's writes go is unknown"
	if o.Disk.LastWrite > 0 {
		held = fmt.Sprint("this disk has writes up to index ", o.Disk.LastWrite)
	}
	b, verified := verifiedBackup(o)
	switch intact := intactDisks(o); {
	case len(intact) > 0:
		best := slices.MaxFunc(intact, compareLogs)
		return []any{held, "; ", command, fmt.Sprintf(" may lose writes after index %d, where the log of %s ends", best.Disk.Index, best.Name)}
	case verified:
		return []any{held, "; ", command, fmt.Sprintf(" restores the backups and loses any write after %s (epoch %d, revision %d, index %d)",
			cmp.Or(b.Log.At, b.At).UTC().Format(time.RFC3339), b.Epoch, max(b.Revision, b.Log.Revision), b.Stored().Index)}
	case o.Ledger.Backup.Absent():
		return []any{"no backup can be restored; `quorate recover --lost ", strings.Join(names, ","), " --empty` loses all data"}
	}
	return []any{"checking the backups"}
}

func sameCharter(stamped, other cluster.Disk) bool {
	return other.Stamp != nil && other.Stamp.Charter.Nonce == stamped.Stamp.Charter.Nonce
}

// isDataOf reports that a stamped disk holds the member's data. It goes by name where the WAL is
// too damaged to give the ID, or the member is known from the bootstrap record alone.
func isDataOf(d cluster.Disk, m cluster.Member) bool {
	if d.MemberID != 0 && m.ID != 0 {
		return d.MemberID == m.ID
	}
	return d.Stamp != nil && d.Stamp.Name == m.Name
}

// damageOf returns the damage that the member's agent reports, or "". A damaged copy elsewhere does
// not count against a member that is intact at its own address.
func (o Observation) damageOf(m cluster.Member) string {
	for _, r := range o.answers() {
		if r.Disk.Damage != "" && r.Disk.Epoch() == o.epoch() && isDataOf(r.Disk, m) && (m.Listens(r.PeerURL) || !o.heldAtItsAddress(m)) {
			return r.Disk.Damage
		}
	}
	return ""
}

// damage is damageOf for a member that does not answer: a report may be older than a repair.
func (s standing) damage(o Observation) string {
	if s.healthy {
		return ""
	}
	return o.damageOf(s.Member)
}

// removeDamaged removes a voter with damaged data, so that its node can join again. The next one
// waits until that node has quarantined its data and no learner is left.
func removeDamaged(o Observation, h house) (Decision, bool) {
	s, found := h.find(func(s standing) bool { return s.damage(o) != "" })
	quarantining := slices.ContainsFunc(o.Reports, func(r cluster.Report) bool {
		return r.Disk.Damage != "" && !slices.ContainsFunc(o.Members.Value(), func(m cluster.Member) bool { return isDataOf(r.Disk, m) })
	})
	switch {
	case !found:
		return Decision{}, false
	case len(h.learners) > 0 || quarantining:
		return do(VerbKeep, "voter_damaged_queued", []any{s.Label()}), true
	case !h.mayGo(s):
		return do(VerbKeep, "removal_risks_quorum", []any{s.Label()}), true
	}
	return do(VerbKeep, "voter_damaged", []any{s.damage(o)}, o.remove(s.Member)), true
}
