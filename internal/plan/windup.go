package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// woundUp says that the groups want no machine any more, as when a stack is deleted: all
// that there are end, and nobody will replace them.
func (o Observation) woundUp() bool {
	v := o.View.Value()
	return o.Settings.HasCloud && o.Settings.HasStore && v.Authoritative && v.Size == 0 &&
		!slices.ContainsFunc(v.Peers, func(p cluster.Peer) bool { return p.State != cluster.Terminating || p.Group == "" })
}

// saved says that a backup was taken since all machines are to end. The log goes on behind
// it until they have. Each agent sees the departures at its own time, so one that sees the
// last of them after the final backup compares its log with the store instead.
func (o Observation) saved() bool {
	if o.logIsStored() {
		return true
	}
	b := o.Ledger.Backup.Value()
	for _, began := range o.Machines.DepartsSince {
		if b.At.Before(began) {
			return false
		}
	}
	return b.Epoch == o.epoch() && !o.Ledger.FullWanted && len(o.Machines.DepartsSince) > 0
}

// logIsStored says that the store holds every entry on this disk, and that no quorum adds more.
func (o Observation) logIsStored() bool {
	b, _ := stored(o, o.Disk)
	term, index, _ := reach(b)
	return holdsLog(o, o.Disk) && !o.Etcd.Value().HasQuorum() && term >= o.Disk.Term && index >= o.Disk.Index
}

// windUp lets all machines end at once, ours last, when there will be none: the last voter
// could never be removed, and would hold its machine for ever. What they have is
// stored first, and comes back with the next machines.
//
// A draining machine cannot be released yet, and would outlive the quorum and start an epoch.
// So all wait for it, and a last backup then holds what its clients wrote. The first backup
// does not wait, because the group may have no hook.
func windUp(o Observation) (Decision, bool) {
	if !o.woundUp() {
		return Decision{}, false
	}
	i := slices.IndexFunc(o.View.Value().Peers, func(p cluster.Peer) bool { return p.Draining })
	if i >= 0 && o.saved() {
		return do(VerbKeep, "final_backup_pending", []any{"after ", o.View.Value().Peers[i].Name, " has left its load balancer"}), true
	}
	if !o.saved() || o.Ledger.Backup.Value().At.Before(o.Machines.DrainingAt) {
		by := BackupBy(o)
		if within(o.Now.Sub(o.Ledger.BackupTried), backupAgain) {
			return do(VerbKeep, "final_backup_pending", []any{"by ", by}), true
		}
		return do(VerbKeep, "final_backup", []any{"by ", by}, TakeBackup{by}), true
	}
	own, _ := o.peer()
	others := slices.DeleteFunc(slices.Clone(o.View.Value().Peers), func(p cluster.Peer) bool { return p.Name == own.Name })
	var release []Step
	for _, p := range append(others, own) {
		if let := (ReleaseMachine{Name: p.Name}); p.Held && !o.asked(let, askAgain) {
			release = append(release, let)
		}
	}
	return do(VerbKeep, "release_all", nil, release...), true
}
