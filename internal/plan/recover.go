package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// revisionBump is added to the revision of every restored seed: far more than
// any cluster writes between a backup and its loss (etcd's own advice).
const revisionBump = 1_000_000_000

// recovery is asked for when no quorum answers. A next epoch is founded only if
// a majority of the last known members is proven lost and every other one has
// answered; silence is never proof.
func recovery(o Observation) Decision {
	c := o.Ledger.Charter
	lock := o.Ledger.Lock
	verdict := o.toldWhatIsLost()
	switch {
	case !c.Known():
		return wait("recovery_ledger_unread")
	case o.quorumAnswers():
		return wait("quorum_exists")
	case o.denied() != "":
		return wait("etcd_auth_denied", o.denied())
	case ofOtherGroup(o):
		return refuse(CodeOtherGroup, "give a separate cluster its own --cluster; only if the members are permanently gone, run ", recoverCommand(toGiveUp(o)))
	case lock.Unknown():
		return wait("recovery_pause_unread")
	case lock.Value().Held(o.Now):
		return wait("recovery_paused", lock.Value().Holder, ": ", lock.Value().Reason)
	case awaitsDeadlockOrder(o):
		return wait(CodeDeadlocked, "if their logs conflict after a disk revert, run ", deadlockCommand(o))
	case !mayRecover(o) && reverted(o):
		return refuse(codeRecoveryDisabled, "these disks are older than the store; if the original members are permanently off, run ", recoverCommand(votersOnDisks(o)))
	case !mayRecover(o):
		return refuse(codeRecoveryDisabled)
	case !o.Settings.HasLedger() && !verdict:
		return wait("recovery_no_store")
	case o.Ledger.Checkpoint.Unknown():
		return wait("recovery_member_list_unread")
	case o.Now.Sub(o.Self.Since) < o.Settings.recoveryGrace() && !nobodyLeft(o) && !quorumEnded(o) && !reverted(o):
		return wait("recovery_grace")
	case o.Disk.State == cluster.DiskData && o.Disk.Index == 0 && !o.Process.Foreign:
		return makeRoom(o)
	case o.woundUp() && o.saved(): // an epoch that ends before its first backup would bar the next machines from this one's
		return wait("scaled_to_zero")
	}
	voters, lost, silent, survivors := census(o)
	switch {
	case voters == 0:
		return wait("members_unknown")
	case voters-lost >= cluster.Quorum(voters) && Scattered(o):
		return wait("all_members_moved")
	case voters-lost >= cluster.Quorum(voters):
		return wait("quorum_may_return", missingNames(silent, survivors))
	case len(silent) > 0:
		return wait("member_may_be_newer", join2(slices.Sorted(slices.Values(silent))))
	case o.endsAtFatal() && len(survivors) > 0:
		return surviveFatal(o)
	case len(survivors) > 0:
		return survive(o, survivors)
	}
	if learners := strayLearners(o); len(learners) > 0 {
		return survive(o, learners)
	}
	return reseed(o)
}

const codeRecoveryDisabled Code = "recovery_disabled"

// mayRecover reports that a recovery needs no further order.
func mayRecover(o Observation) bool { return o.Settings.AutoRecover || o.toldWhatIsLost() }

// denied names a node whose etcd has read from a quorum before it refused its
// agent's user; empty: none has.
func (o Observation) denied() string {
	r, _ := cluster.First(o.answers(), func(r cluster.Report) bool { return r.Etcd.Denied })
	return r.Name
}

// SeeksBackup says that it is time to find out which backup is good: to read
// the newest whole, which costs as much as a restore. A founder's charter says
// which it is, and who can join needs none.
func SeeksBackup(o Observation) bool {
	switch {
	case o.quorumAnswers():
		return false
	case o.Disk.Damage != "":
		return o.Now.Sub(o.Self.Since) >= ledgerPatience
	case o.Etcd.Value().HasQuorum(), o.Disk.State != cluster.DiskData && !Bereft(o):
		return false
	}
	wait := o.Settings.searchDelay()
	waited := o.Now.Sub(o.Self.Since) >= wait && o.Now.Sub(o.UnhealthySince) >= wait
	if o.Disk.State != cluster.DiskData { // an empty node restores nothing while a survivor does
		_, lost, _, survivors := census(o)
		if o.Ledger.Charter.Value().Seed.Kind == cluster.SeedSurvivor && o.Ledger.Ready.Absent() && lost == 0 {
			return false
		}
		if len(survivors) > 0 {
			return waited // for the preview of `quorate recover`
		}
	}
	return nobodyLeft(o) || quorumEnded(o) || waited
}

// Bereft says that this node has nothing to start with, and nobody to join.
func Bereft(o Observation) bool {
	return o.Disk.State == cluster.DiskEmpty && !mayStartAsFounder(o) && !o.quorumAnswers()
}

// makeRoom sets the data aside that a learner has made and that was cut off
// before its first entry: it has promised nothing, and with an empty disk it can
// say so and disown its entry. A first entry may arrive until its etcd has
// ended: whether one has, the next look at the disk says.
func makeRoom(o Observation) Decision {
	if o.Process.Running {
		return do(VerbRecover, "unused_data_stopping", nil, StopEtcd{})
	}
	return do(VerbRecover, "unused_data_quarantine", nil, SetDataAside{Label: "unused"})
}

func missingNames(silent []string, survivors []cluster.Report) string {
	if len(silent) > 0 {
		return "waiting for " + join2(slices.Sorted(slices.Values(silent)))
	}
	return "every remaining member responds"
}

// survive makes the survivor with the newest log the only founder of the next
// epoch: by last raft term, then index, as raft itself elects. Its log is the
// seed, unless the store holds more.
func survive(o Observation, survivors []cluster.Report) Decision {
	best := slices.MaxFunc(survivors, compareLogs)
	if best.PeerURL != o.Self.PeerURL {
		return wait("survivor_awaited", best.Name)
	}
	if o.Process.Foreign {
		return refuse("survivor_unmanaged_etcd")
	}
	if o.Process.Fatal.Index > 0 {
		return refuseFatal(o)
	}
	seed, reason, d, ok := longerHistory(o)
	if ok {
		seed, reason, d, ok = fitSeed(o, seed, reason)
	}
	if !ok {
		return d
	}
	seed.Deadlock = o.Ledger.Verdict.Value().Deadlock
	c := newCharter(o, o.epoch()+1, []cluster.Founder{{Name: o.Self.Name, PeerURL: o.Self.PeerURL}}, seed, reason.Text()+": "+positions(o))
	return do(VerbRecover, reason, []any{positions(o), clause(seed.Loss)}, WriteCharter{Charter: c})
}

// reseed founds the next epoch when no disk of this one is left.
func reseed(o Observation) Decision {
	if o.Disk.State != cluster.DiskEmpty {
		return wait("nonmember_has_data")
	}
	if d, no := mayNotFound(o); no {
		return d
	}
	if name, holds := strayHolder(o); holds {
		return wait("unlisted_node_has_data", name)
	}
	seed, d, ok := nextSeed(o)
	if !ok {
		return d
	}
	if !o.Settings.HasLedger() {
		return reseedAlone(o, seed)
	}
	founders, d, ok := electFounders(o, reseedSize(o), seed.Etcd)
	if !ok {
		return d
	}
	if d, short := foundersLackSpace(o, founders); short {
		return d
	}
	reason := "every disk of epoch " + itoa(o.epoch()) + " is lost"
	return do(VerbRecover, "all_disks_lost", []any{"restore source: ", cmp.Or(seed.Backup, string(seed.Kind)), clause(seed.Loss)},
		WriteCharter{Charter: newCharter(o, o.epoch()+1, founders, seed, reason)})
}

// reseedAlone founds the next epoch without a store: nothing there makes one
// charter of two, so every peer of the view must answer with an empty disk and
// the same view, and the first of them founds alone. Its own grant says that
// this disk is the one that wrote the charter; the others join.
func reseedAlone(o Observation, seed cluster.Seed) Decision {
	if d, ok := unanimous(o); !ok {
		return d
	}
	if first := o.View.Value().Peers[0]; first.Name != o.Self.Name {
		return wait("first_peer_awaited", first.Name)
	}
	c := newCharter(o, o.epoch()+1, []cluster.Founder{{Name: o.Self.Name, PeerURL: o.Self.PeerURL}}, seed,
		"every disk of epoch "+itoa(o.epoch())+" is lost")
	return do(VerbRecover, "all_disks_lost", []any{"restore source: ", seed.Kind}, GrantCharter{c}, WriteCharter{Charter: c})
}

// strayLearners are the nodes that are in no member list, hold data of this
// epoch, and only ever were learners: a keeper may die before it has listed one.
// They elect nobody, so that once an operator says who is lost their data wins
// over a backup. Beside any other stray they prove nothing.
func strayLearners(o Observation) (learners []cluster.Report) {
	lost := o.Ledger.Verdict.Value().Lost
	if len(lost) == 0 {
		return nil
	}
	for _, r := range o.answers() {
		switch {
		case slices.Contains(lost, r.Name) || r.Disk.State == cluster.DiskEmpty:
		case !holdsLog(o, r.Disk) || !r.Etcd.Learner:
			return nil
		default:
			learners = append(learners, r)
		}
	}
	return learners
}

// strayHolder is a node that is not in the last member list, and yet holds data
// of this epoch: the list may be older than we think.
func strayHolder(o Observation) (string, bool) {
	for _, r := range o.Reports {
		holds := r.Disk.State == cluster.DiskElsewhere || r.Disk.State == cluster.DiskData && (r.Disk.Epoch() > o.epoch() || holdsLog(o, r.Disk)) ||
			Foreign(o.Ledger.Charter.Value(), r.Disk) != ""
		if holds && !slices.Contains(o.Ledger.Verdict.Value().Lost, r.Name) {
			return r.Name, true
		}
	}
	return "", false
}

func reseedSize(o Observation) int {
	if n := o.wanted(); n > 0 {
		return n
	}
	return len(o.Ledger.Charter.Value().Founders)
}

// seedFailed says that a founder of the epoch in force could not restore its
// seed. Founders that were lost before they could say so prove nothing of it.
func seedFailed(o Observation) bool {
	return slices.ContainsFunc(o.answers(), func(r cluster.Report) bool { return r.SeedFailed >= o.epoch() })
}

// lacksBackupKey reports that the search for a backup cannot end on this node. An operator may
// have named another backup since.
func (o Observation) lacksBackupKey() bool {
	return o.Ledger.NoKey != "" && o.Ledger.Backup.Unknown() && o.Ledger.Verdict.Value().Backup == ""
}

// lacksSigner reports that another verification key may restore more. Declaring members lost does not give that up.
func (o Observation) lacksSigner() bool {
	v := o.Ledger.Verdict.Value()
	return o.Ledger.NoSigner != "" && v.Backup == "" && !v.Empty
}

// nextSeed is the newest verified backup; without any, the old charter's empty
// seed if its epoch died before its birth, or an operator's word.
func nextSeed(o Observation) (cluster.Seed, Decision, bool) {
	c, b, v, told := o.Ledger.Charter.Value(), o.Ledger.Backup, o.Ledger.Verdict, o.toldWhatIsLost()
	switch {
	case o.Ledger.Ready.Unknown():
		return cluster.Seed{}, wait("ready_record_unread"), false
	case o.lacksBackupKey():
		return cluster.Seed{}, refuse("backup_key_missing", o.Ledger.NoKey), false
	case b.Unknown(), o.Ledger.Unread, o.Ledger.Outdone:
		return cluster.Seed{}, wait("backup_search"), false
	case v.Value().Backup != "" && b.Value().Key != v.Value().Backup:
		return cluster.Seed{}, wait("named_backup_unverified", v.Value().Backup), false
	case o.lacksSigner():
		return cluster.Seed{}, refuse("backups_untrusted", o.Ledger.NoSigner), false
	case c.Seed.Rewinds() && b.Value().Epoch < c.Epoch && v.Value().Backup == "" && !seedFailed(o) && (told || !missed(o, b.Value(), cluster.Disk{})):
		// The newest backup is from before the rewind and would undo it.
		again := c.Seed
		again.Bump += revisionBump
		return again, Decision{}, true
	case b.Known() && c.Seed.Kind == cluster.SeedSurvivor && b.Value().Epoch < c.Epoch && !told:
		// Others followed the survivor, and set their own data of the epoch before
		// aside: it may hold more than any backup.
		return cluster.Seed{}, refuse("restore_survivor_lost", c.Seed.Survivor), false
	case b.Known() && c.Seed.Over != "" && b.Value().Key != c.Seed.Backup && b.Value().Epoch < c.Epoch && !told:
		return cluster.Seed{}, refuse("restore_backup_gone", c.Seed.Over), false
	case b.Known() && b.Value().Key == c.Seed.Backup && !told && seedFailed(o):
		return cluster.Seed{}, refuse("restore_failed", b.Value().Key), false
	case !told && missed(o, b.Value(), cluster.Disk{}):
		return cluster.Seed{}, refuse("store_rolled_back", b.Value().Key+clause(o.Ledger.Broken)), false
	case b.Known():
		return backupSeed(o, b.Value()), Decision{}, true
	case o.Ledger.Ready.Absent() && c.Seed.Kind == cluster.SeedEmpty && o.Settings.HasLedger():
		return cluster.Seed{Kind: cluster.SeedEmpty}, Decision{}, true
	case o.Ledger.Untrusted && c.Seed.Kind == cluster.SeedLost: // all that is known of this cluster is that it has backups
		return cluster.Seed{}, refuse("backups_untrusted"), false
	case v.Value().Empty && len(passedOver(o)) > 0:
		return cluster.Seed{}, refuse("empty_would_lose_data", join2(passedOver(o))), false
	case v.Value().Empty:
		return cluster.Seed{Kind: cluster.SeedEmpty}, Decision{}, true
	case o.Ledger.Untrusted:
		return cluster.Seed{}, refuse("backups_untrusted"), false
	case len(passedOver(o)) > 0:
		return cluster.Seed{}, refuse("nothing_to_restore", "epoch ", c.Epoch, "; first look at the older data in DATA-DIR/aside on ", join2(passedOver(o))), false
	}
	return cluster.Seed{}, refuse("nothing_to_restore", "epoch ", c.Epoch), false
}
