package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// Once an epoch has ended, members that return quarantine their data. So it ends only if the next
// one's restore fits on the disks.

// The reasons for which a node waits for free space: before the epoch ends, and after.
const (
	CodeNoSpaceToRecover Code = "recovery_no_space"
	CodeNoSpaceToRestore Code = "restore_no_space"
)

// shortage rounds the need up and the free space down.
func shortage(r cluster.Report, need int64) string {
	return fmt.Sprintf("%s needs %d MiB and has %d MiB free", r.Name, (need+1<<20-1)>>20, r.Disk.Space.Free>>20)
}

// refuseForSpace is a refusal whose numbers may change from round to round. It ends with the
// quarantined data of the nodes that are short.
func refuseForSpace(code Code, text string, short ...cluster.Report) Decision {
	for _, r := range short {
		text += quarantinedOn(r.Name, r.Disk)
	}
	return refuse(code).addingMeasured("", text)
}

// quarantinedOn is the end of a refusal for space on that node, or "".
func quarantinedOn(name string, d cluster.Disk) string {
	if d.Space.Quarantined == "" {
		return ""
	}
	return "; on " + name + ", " + d.Space.Quarantined
}

// backupInstead is asked for a survivor that has no space to restore its own log. The backup takes
// its place if that loses no write, or if an operator has named it.
func backupInstead(o Observation, r cluster.Report) (_ cluster.Backup, _ Decision, ok bool) {
	b, _ := stored(o, r.Disk)
	v, space := o.Ledger.Verdict.Value(), r.Disk.Space
	refusal := func(text ...any) (cluster.Backup, Decision, bool) {
		return b, refuseForSpace(CodeNoSpaceToRecover, shortage(r, space.OwnLog)+fmt.Sprint(text...), r), false
	}
	_, index, _ := reach(b)
	complete := index >= cmp.Or(space.LastWrite, r.Disk.Index) && b.Stored().History == r.Disk.History && !v.Deadlock
	switch {
	case !o.Settings.HasStore, v.Empty, o.Ledger.Backup.Absent(), reverted(o):
		return refusal()
	case o.Ledger.Backup.Unknown(), o.Ledger.Unread, o.Ledger.Outdone:
		return b, wait("survivor_backups_unread").addingMeasured("", shortage(r, space.OwnLog)+", so the backup is used if it holds every write"), false
	case b.Key == "":
		return refusal()
	case space.Lacks(o.Ledger.Needs):
		return refusal("; the backup does not fit either")
	case !complete && v.Backup != b.Key:
		return refusal("; the backup ends at index ", index, " and may lack later writes: to give those up, add --backup ", b.Key, " to the recover command")
	}
	return b, Decision{}, true
}

// fitSeed returns the restore source that fits on this survivor's disk.
func fitSeed(o Observation, seed cluster.Seed, reason Code) (cluster.Seed, Code, Decision, bool) {
	switch space := o.Disk.Space; {
	case seed.Kind == cluster.SeedBackup && space.Lacks(o.Ledger.Needs):
		return seed, "", refuseForSpace(CodeNoSpaceToRecover, shortage(o.me(), o.Ledger.Needs), o.me()), false
	case seed.Kind == cluster.SeedBackup, !space.Short():
		return seed, reason, Decision{}, true
	}
	b, d, ok := backupInstead(o, o.me())
	seed = backupSeed(o, b)
	seed.Over = o.Self.Name
	return seed, "recover_backup_fits", d, ok
}

// foundersLackSpace holds a restore from a backup back, unless it fits on a quorum of the initial members.
func foundersLackSpace(o Observation, founders []cluster.Founder) (Decision, bool) {
	var short []cluster.Report
	for _, r := range o.answers() {
		if r.Disk.Space.Lacks(o.Ledger.Needs) && slices.ContainsFunc(founders, func(f cluster.Founder) bool { return f.Name == r.Name }) {
			short = append(short, r)
		}
	}
	slices.SortFunc(short, func(a, b cluster.Report) int { return cmp.Compare(a.Name, b.Name) })
	var amounts []string
	for _, r := range short {
		amounts = append(amounts, shortage(r, o.Ledger.Needs))
	}
	return refuseForSpace(CodeNoSpaceToRecover, strings.Join(amounts, "; "), short...), len(founders)-len(short) < cluster.Quorum(len(founders))
}

// awaitSpace replaces a restore that has failed for lack of space, until there is more.
func awaitSpace(o Observation, restore Decision) Decision {
	if space := o.Disk.Space; space.Lacks(space.Retry) {
		return refuseForSpace(CodeNoSpaceToRestore, shortage(o.me(), space.Retry), o.me())
	}
	return restore
}
