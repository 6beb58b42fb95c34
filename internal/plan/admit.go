package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// admit lets a newcomer in, by its own join strategy: where there is room, in
// place of a dead voter, or ahead of one that departs.
func admit(o Observation, h house) (Decision, bool) {
	waiting := joiners(o, h)
	if len(waiting) == 0 || len(h.learners) > 0 {
		return Decision{}, false
	}
	dead, anyDead := h.find(func(s standing) bool { return s.unfit })
	_, anyDeparts := h.find(standing.departing)
	full := o.Size() > 0 && len(h.voters) >= o.Size()
	j, why, hopeless := o.readiest(waiting)
	// Until a downgrade has ended etcd lets nobody in, and its turns wait for the dead.
	lowers := anyDead && o.lowersFor(waiting)
	switch {
	case hopeless && !lowers:
		return do(VerbKeep, "joiner_version_unfit", []any{j.Name, ": ", why}), anyDead || !full
	case anyDead && (j.Join == cluster.JoinPrune || j.Join == cluster.JoinReplace && (full || lowers || !h.mayAdd())):
		if !h.mayGo(dead) {
			return do(VerbKeep, "replace_risks_quorum", []any{dead.Label()}), true
		}
		return do(VerbKeep, "replace_dead_voter", []any{j.Name, " for ", dead.Label()}, o.remove(dead.Member)), true
	case lowers:
		return do(VerbKeep, "joiner_version_unfit", []any{j.Name, ": ", why}), true
	case full && !anyDeparts:
		return Decision{}, false // a spare
	case why != "":
		return do(VerbKeep, "joiner_version_pending", []any{j.Name, ": ", why}), true
	case !h.mayAdd():
		return do(VerbKeep, "joiner_voters_unhealthy", []any{j.Name}), true
	case o.Settings.HasLedger() && o.Ledger.Checkpoint.Unknown():
		return do(VerbKeep, "joiner_member_list_unread", []any{j.Name}), true
	}
	return do(VerbKeep, "add_learner", []any{j.Name}, addSteps(o, j)...), true
}

// readiest is the first newcomer that may join now; else the first that may once the
// members have agreed on the version that they all run, which a dead one keeps them
// from; else the first, and it is hopeless. why says what it lacks.
func (o Observation) readiest(waiting []cluster.Report) (j cluster.Report, why string, hopeless bool) {
	now := o.runningVersion()
	soon, _ := o.oldestRun()
	for _, running := range []cluster.Version{now, soon} {
		for _, j := range waiting {
			if o.unready(j, running) == "" {
				return j, o.unready(j, now), false
			}
		}
	}
	return waiting[0], o.unready(waiting[0], now), true
}

// lowersFor says that a downgrade is all that keeps a newcomer out.
func (o Observation) lowersFor(waiting []cluster.Report) bool {
	e := o.Etcd.Value()
	if e.DowngradeTo.Zero() {
		return false
	}
	e.DowngradeTo = cluster.Version{}
	o.Etcd = cluster.Known(e)
	o = o.withAnswers()
	_, _, hopeless := o.readiest(waiting)
	return !hopeless
}

// startHistory takes the snapshot that starts a new history, even if none are scheduled: until
// it exists, a restore would bring back the abandoned one.
func startHistory(o Observation, _ house) (Decision, bool) {
	if !o.Ledger.Diverged || within(o.Now.Sub(o.Ledger.BackupTried), 5*time.Second) {
		return Decision{}, false
	}
	return do(VerbKeep, "history_diverged", nil, TakeBackup{o.Self.Name}), true
}

// backUp has a follower take the snapshot that is due. Without a schedule, only those that the
// shipped log needs are due. A pause holds back only those without which the backups go on.
func backUp(o Observation, _ house) (Decision, bool) {
	every := o.Settings.BackupEvery
	if every <= 0 && o.Settings.ShipEvery <= 0 || !o.Settings.HasStore || !o.Ledger.Ready.Known() || o.Ledger.Backup.Unknown() {
		return Decision{}, false
	}
	newest := o.Ledger.Backup.Value()
	urgent := o.Ledger.FullWanted || o.otherMinor(newest)
	needed := o.Ledger.FullWanted || o.Ledger.Untrusted || newest.Epoch < o.epoch()
	scheduled := o.otherMinor(newest) || every > 0 && !within(o.Now.Sub(newest.At), every)
	due := needed || scheduled && !o.Ledger.Lock.Value().Held(o.Now)
	// After a failure the next attempt waits a tenth of the interval; while the
	// log cannot be restored without one, half a minute.
	pause := every / 10
	switch {
	case every <= 0:
		pause = 30 * time.Second
	case urgent:
		pause = min(pause, 30*time.Second)
	}
	tried := within(o.Now.Sub(o.Ledger.BackupTried), pause)
	if !due || tried {
		return Decision{}, false
	}
	by := BackupBy(o)
	return do(VerbKeep, "backup_due", []any{"by ", by}, TakeBackup{by}), true
}

// backUpWanted is all of it that a roll does not put off: the log in the store has
// come to an end, or is too long; nothing that is stored is trusted; or, for a roll may wait
// for a person for days, the newest backup is two intervals old.
func backUpWanted(o Observation, h house) (Decision, bool) {
	young := o.Settings.BackupEvery <= 0 || within(o.Now.Sub(o.Ledger.Backup.Value().At), 2*o.Settings.BackupEvery)
	if !o.Ledger.FullWanted && !o.Ledger.Untrusted && young {
		return Decision{}, false
	}
	return backUp(o, h)
}

// within says that an age lies in the span. One far in the future tells of a
// clock that has jumped: it must not put the next backup off for years.
func within(age, span time.Duration) bool { return age < span && age > -span }

// BackupBy is who takes a backup: a healthy follower that stays, a prompt one first; else the
// leader, else a follower that goes. Whoever has failed at the last ones comes after all others,
// and whose keys are known to differ from the majority's takes none: nobody wants them back.
func BackupBy(o Observation) string {
	var stay, late, lead, goes []string
	h := survey(o)
	for _, s := range h.without(o.integrity(h).odd).voters {
		r, _ := o.reportOf(s.Member) // none: nobody says that it is healthy
		switch {
		case s.ID == o.Etcd.Value().MemberID:
			lead = append(lead, o.Self.Name)
		case !s.healthy || !r.Etcd.Healthy:
		case s.departing():
			goes = append(goes, r.Name)
		case o.isLate(s.Member):
			late = append(late, r.Name)
		default:
			stay = append(stay, r.Name)
		}
	}
	able := slices.Concat(stay, late, lead, goes)
	if len(able) == 0 {
		return o.Self.Name
	}
	return slices.MinFunc(able, func(a, b string) int {
		return cmp.Compare(slices.Index(o.Ledger.BackupFailed, a), slices.Index(o.Ledger.BackupFailed, b))
	})
}
