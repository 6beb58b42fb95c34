package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// rollRules are the keeper's while a roll is open: what keeps the cluster whole and
// serving goes on, in the same order, and what can wait does. No turn is taken while
// a member is corrupt (takeTurn), so that its removal and a restart do not meet; a
// defragmentation takes no vote from anybody. Old revisions are forgotten as ever: a
// roll may wait for a person for days, and the database grows meanwhile; for the same
// reason the members' keys are compared and the lead leaves a slow disk.
var rollRules = []func(Observation, house) (Decision, bool){drain, corrupt, startHistory, relieve, compaction, tendMoved, tendLearner, handOver, unburden, unblockRestarts, removeLost, admitIntoRoom, removeDamaged, compare, backUpWanted, tendRoll}

// tendRoll is the keeper's part in a roll: it opens hops and says how a roll has
// ended. The restarts are each node's own (takeTurn).
func tendRoll(o Observation, h house) (Decision, bool) {
	r := o.Ledger.Roll.Value()
	if o.outlived(r) {
		return do(VerbRoll, "roll_epoch_ended", []any{"of epoch ", r.Epoch}, o.end(cluster.RollFailed, "the cluster was recovered into a new epoch")), true
	}
	if name, why, failed := o.failedAt(r); failed {
		return do(VerbRoll, "roll_member_failed", []any{name, ": ", why}, o.end(cluster.RollFailed, name+": "+why)), true
	}
	behind := o.behind(r, h)
	switch {
	case Preparing(r):
		return openHop(o, h)
	case r.Kind == cluster.RollDowngrade && behind != "" && !o.lowering(r):
		return do(VerbRoll, "downgrade_enable", []any{r.Hop}, EnableDowngrade{r.Hop}), true
	case behind != "":
		return do(VerbRoll, "roll_in_progress", []any{behind, " has not restarted yet"}), true
	case !o.agreedOn(r.Hop):
		return do(VerbRoll, "cluster_version_pending", []any{"it is ", o.Etcd.Value().ClusterVersion}), true
	case r.Kind == cluster.RollDowngrade && !o.Etcd.Value().DowngradeTo.Zero():
		return do(VerbRoll, "downgrade_pending", []any{"to ", o.Etcd.Value().DowngradeTo}), true
	case r.Hop != r.To:
		return openHop(o, h)
	}
	return do(VerbRoll, "roll_done", []any{"roll ", r.Ordinal()}, o.end(cluster.RollDone, "")), true
}

// failedAt is who says that its etcd did not come up for the newest entry.
func (o Observation) failedAt(r cluster.Roll) (name, why string, failed bool) {
	for _, x := range o.rollers() {
		if f := x.RollFailed; f != nil && f.Number == r.Number {
			return x.Name, f.Why, true
		}
	}
	return "", "", false
}

// rollers are all reports, with what of ours a roll asks for.
func (o Observation) rollers() []cluster.Report {
	out := o.collectAnswers()
	out[0].Rolled, out[0].RollFailed = o.Process.Rolled.Number, o.Process.Rolled.Failed
	o.Process.reportVersions(&out[0])
	return out
}

// NextRoll is the number of the next order. A store that is new, or has lost the ledger,
// tells of fewer rolls than the members have done: one of an old number would be done
// before it began.
func NextRoll(o Observation) uint64 {
	newest := o.Ledger.Roll.Value().Number
	for _, r := range o.rollers() {
		newest = max(newest, r.Rolled)
	}
	return newest + 1
}

// behind is a member that has not been rolled, or whose etcd is not well again;
// "" when there is none.
func (o Observation) behind(r cluster.Roll, h house) string {
	for _, s := range append(h.learners, h.voters...) {
		x, ok := o.rollerOf(s.Member)
		if !ok || !s.healthy || s.Learner || !x.Etcd.Healthy || x.Etcd.MemberID != s.ID || !HasRolled(r, x) {
			return s.Label()
		}
	}
	return ""
}

func (o Observation) rollerOf(m cluster.Member) (cluster.Report, bool) {
	return cluster.First(o.rollers(), func(x cluster.Report) bool { return m.Listens(x.PeerURL) })
}

// HasRolled says that a node's etcd has been started for the roll, or runs what
// it wants.
func HasRolled(r cluster.Roll, x cluster.Report) bool {
	if !r.Hop.Zero() {
		return reached(r, versionOf(x.Etcd))
	}
	return x.Rolled >= r.Number
}

// agreedOn says that etcd has taken over the version's minor as the cluster's: it
// refuses the minor after it until then. Where it does not tell, the members do.
func (o Observation) agreedOn(v cluster.Version) bool {
	agreed := o.Etcd.Value().ClusterVersion
	return v.Zero() || agreed.Zero() || agreed.SameMinor(v)
}

// lowering says that etcd knows of the downgrade, or has done its part.
func (o Observation) lowering(r cluster.Roll) bool {
	e := o.Etcd.Value()
	return e.DowngradeTo.SameMinor(r.Hop) || e.ClusterVersion.SameMinor(r.Hop)
}

// backupAgain is the pause between two attempts at the backup before a hop.
const backupAgain = 30 * time.Second

// openHop opens the next hop, after a backup.
func openHop(o Observation, h house) (Decision, bool) {
	r := o.Ledger.Roll.Value()
	facts := o.versionFacts(h)
	hops, problems := UpgradePath(facts, r.To)
	newest := o.Ledger.Backup.Value().Key
	switch {
	case len(problems) > 0:
		return do(VerbRoll, "upgrade_blocked", []any{problems[0]}), true
	case len(hops) == 0:
		return do(VerbRoll, "roll_done", []any{"all run ", r.To}, o.end(cluster.RollDone, "")), true
	case GoesDown(facts, r.To) != (r.Kind == cluster.RollDowngrade):
		const why = "the members' versions have changed since it was requested"
		return do(VerbRoll, "upgrade_direction_changed", []any{why}, o.end(cluster.RollFailed, why)), true
	case !o.Settings.HasStore:
	case o.Ledger.Backup.Unknown():
		return do(VerbRoll, "upgrade_backup_pending", []any{"the list of backups has not been read"}), true
	case newest == "" || newest == r.Backup:
		by := BackupBy(o)
		if within(o.Now.Sub(o.Ledger.BackupTried), backupAgain) {
			return do(VerbRoll, "upgrade_backup_pending", []any{"by ", by}), true
		}
		return do(VerbRoll, "upgrade_backup", []any{"by ", by}, TakeBackup{by}), true
	}
	next := o.entry(cluster.RollOpen)
	next.Hop, next.Backup = hops[0], newest
	return do(VerbRoll, "upgrade_step", []any{"etcd ", hops[0]}, WriteRoll{next}), true
}

// entry is the roll's next one.
func (o Observation) entry(state cluster.RollState) cluster.Roll {
	r := o.Ledger.Roll.Value().Next(state, o.Nonce)
	r.By, r.At = o.Self.Name, o.Now
	return r
}

func (o Observation) end(state cluster.RollState, why string) Step {
	r := o.entry(state)
	r.Why = why
	return WriteRoll{r}
}

// versionFacts are what UpgradePath asks of each member.
func (o Observation) versionFacts(h house) []VersionFacts {
	var out []VersionFacts
	down := o.downgrading()
	for _, s := range append(h.voters, h.learners...) {
		f := VersionFacts{Name: s.Label()}
		x, ok := o.rollerOf(s.Member)
		if f.Silent = !ok; ok {
			f.Runs, f.Offers, f.Unusable, f.V2, f.Elder, f.DowngradeTo = versionOf(x.Etcd), x.Offers, x.Unusable, x.V2, x.Elder, down
			f.Healthy = s.healthy && x.Etcd.Healthy && x.Etcd.MemberID == s.ID
		}
		out = append(out, f)
	}
	return out
}

// downgrading is the minor that etcd has a downgrade enabled to. Etcd 3.5 may have one,
// and tells nobody: then a newer member does, if it follows the others: one that is cut
// off has not heard of the end.
func (o Observation) downgrading() cluster.Version {
	own := o.Etcd.Value()
	to := own.DowngradeTo
	for _, m := range o.Members.Value() {
		if x, _ := o.rollerOf(m); to.Zero() && x.Etcd.Healthy && versionOf(own).Less(sixth) {
			to = x.Etcd.DowngradeTo
		}
	}
	return to
}

// GoesDown says that some member runs a newer minor than to.
func GoesDown(members []VersionFacts, to cluster.Version) bool {
	return slices.ContainsFunc(members, func(m VersionFacts) bool { return minor(to).Less(minor(m.Runs)) })
}

// UpgradeFacts are what UpgradePath asks of each member, as the keeper sees them.
func UpgradeFacts(o Observation) []VersionFacts { return o.versionFacts(survey(o)) }

// cancelAgain is the pause between two attempts to take a downgrade back: a member may be
// a moment late to hear of the first.
const cancelAgain = 5 * time.Second

// endDowngrade takes back what an ended downgrade has left enabled.
func endDowngrade(o Observation, _ house) (Decision, bool) {
	r, to := o.Ledger.Roll.Value(), o.downgrading()
	// None is less than any; and a roll that ended before its first hop may have
	// followed another that had begun.
	ours := !to.Less(minor(r.To))
	if r.Kind != cluster.RollDowngrade || r.State != cluster.RollFailed && r.State != cluster.RollCancelled || !ours || within(o.Now.Sub(o.Care.CancelTried), cancelAgain) {
		return Decision{}, false
	}
	return do(VerbRoll, "downgrade_cancel", []any{"to ", fmt.Sprint(to)}, CancelDowngrade{}), true
}

// admitIntoRoom lets a newcomer in where there is room, or in place of a dead or
// displaced voter, for which the roll would wait for ever: ahead of nobody else who departs.
func admitIntoRoom(o Observation, h house) (Decision, bool) {
	_, anyBlocks := h.find(func(s standing) bool { return s.unfit || s.displaced })
	if !anyBlocks && o.Size() > 0 && len(h.voters) >= o.Size() {
		return Decision{}, false
	}
	return admit(o, h)
}
