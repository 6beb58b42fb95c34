package status

import (
	"cmp"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Headline says what can be restored, and how much that would lose. With --backup-only, it begins
// `quorate status` and the status page.
type Headline struct {
	Verdict string `json:"verdict"`
	Tone    string `json:"tone"`
	Cause   string `json:"cause,omitempty"`
	Restore string `json:"restore,omitempty"`
	Loss    string `json:"loss,omitempty"`
}

// BackupsPending is the verdict while an agent works towards its first backup.
const BackupsPending = "backups pending"

func (h Headline) String() string {
	return h.Verdict + ": " + strings.Join(appendNew(nil, h.Cause, h.Restore, h.Loss), "; ")
}

// BackupHeadline returns nil unless someone else runs the cluster.
func BackupHeadline(s Status) *Headline {
	if !s.BackupOnly {
		return nil
	}
	if s.Has(CodeDataLost) { // the newest range is the empty cluster's, so it must not be offered
		if s.isRestoredSinceLoss() {
			return &Headline{Verdict: "DATA RESTORED", Tone: "warn", Cause: "check etcd's data, and then acknowledge the earlier loss"}
		}
		return &Headline{Verdict: "DATA LOST", Tone: "bad", Cause: "etcd no longer has its data, but the earlier backups are kept"}
	}
	h := &Headline{Verdict: "backups ok", Tone: "good"}
	var isKnown bool
	h.Restore, h.Loss, isKnown = restoreAndLoss(s)
	s = s.withVariants()
	switch stop, risk := whyStopped(s), whyAtRisk(s); {
	case s.BackupsStopped == "" && s.isBlockedAlone() && s.Store == "" && s.isDeciding("backup_only_comparing"):
		h.Verdict, h.Tone, h.Cause = BackupsPending, "warn", "the agent is comparing the store with etcd"
	case stop != "":
		h.Verdict, h.Tone, h.Cause = "backups STOPPED", "bad", stop
		if isKnown && *s.Unshipped == 0 { // the agent may not see what is written now
			h.Loss = "would lose any later writes"
		}
	case risk != "":
		h.Verdict, h.Tone, h.Cause = "backups AT RISK", "warn", risk
	case !isKnown || s.Has(CodeNotBackedUp):
		h.Verdict, h.Tone = BackupsPending, "warn"
	}
	return h
}

func restoreAndLoss(s Status) (restore, loss string, isKnown bool) {
	switch {
	case s.Has(CodeEtcdUnsupported):
		return "a restore may fail", "", false
	case s.Restorable == nil && (s.Backup != nil || s.BackupsUnread):
		return "what can be restored is not checked yet", "", false
	case s.Restorable == nil || len(s.Restorable.Ranges) == 0:
		return "nothing can be restored yet", "", false
	}
	all := s.Restorable.Ranges
	newest := all[len(all)-1].Rounded()
	restore = "can restore the state of " + age(newest.To, s.At)
	if newest.To.After(newest.From) {
		restore = "can restore " + newest.From.UTC().Format(time.RFC3339Nano) + " to " + newest.To.UTC().Format(time.RFC3339Nano)
	}
	if len(all)+s.Restorable.Omitted > 1 {
		restore += ", and earlier states"
	}
	// The shipper's count holds only if the range reaches the end of the stored log.
	isCutShort := s.Log != nil && s.LogSince.IsZero() && newest.LastRevision < s.Log.Revision
	switch {
	case s.Unshipped == nil, isCutShort, newest.Epoch != s.Epoch, s.storeIsInDoubt():
		return restore, "would lose any later writes (not checked)", false
	case *s.Unshipped == 0 && hasV2Keys(s):
		return restore, "would lose no v3 write now", true
	case *s.Unshipped == 0:
		return restore, "would lose nothing now", true
	}
	return restore, "would lose the last " + (*s.Unshipped + time.Second - 1).Truncate(time.Second).String() + " now", true
}

// isBlockedAlone reports that an agent cannot back up etcd, and that no other stands in.
func (s Status) isBlockedAlone() bool {
	return s.Has(CodeNotBackedUp) && s.Find(CodeNotBackedUp).Variant != noSnapshotYet && s.Restorable == nil
}

func whyStopped(s Status) string {
	hasCurrentCopy := s.Stores != nil && s.CopyBehind == ""
	anotherStores := s.Find(CodeStoreFailing).Variant == leaderLacksStore
	switch {
	case s.BackupsStopped != "":
		return s.BackupsStopped
	case s.isBlockedAlone():
		return s.Find(CodeNotBackedUp).entry().headline
	case s.State == NoQuorum:
		return "the cluster has no quorum"
	case s.Store != "" && !hasCurrentCopy && !anotherStores: // the finding may be about one member only
		return "the store cannot be used"
	}
	e, _ := cluster.First(slice.Map(s.Findings, Finding.entry), func(e entry) bool { return e.stopsBackups })
	return e.headline
}

// whyAtRisk names the most urgent finding that concerns the backups.
func whyAtRisk(s Status) string {
	for _, f := range s.Findings {
		if e := f.entry(); !e.sparesBackups && f.Variant != noSnapshotYet || f.Variant == corrupt {
			return cmp.Or(e.headline, "see the finding "+string(f.Code)+" below")
		}
	}
	switch {
	case s.CopyBehind != "": // that is no finding while the leader's agent knows of no second store
		return Finding{Code: CodeCopyBehind}.entry().headline
	case s.Has(CodeNotBackedUp): // the first snapshot is awaited
	case hasV2Keys(s):
		return "the v2 keys are in no backup"
	case s.Lock != nil:
		return "snapshots are paused"
	}
	return ""
}

func hasV2Keys(s Status) bool { return s.Notice(cluster.FaultV2Keys) != "" }

// BackupsAreCurrent reports that the store has a snapshot of this epoch, and that nothing keeps later writes from it.
func (s Status) BackupsAreCurrent() bool {
	hasSnapshot := s.Backup != nil && s.Backup.Epoch == s.Epoch
	isPaused := s.Lock != nil && s.Log == nil // the log is also stored during a pause
	return hasSnapshot && !isPaused && !s.Has(CodeDataLost) && !s.storeIsInDoubt() && whyStopped(s.withVariants()) == ""
}

func (s Status) storeIsInDoubt() bool {
	return s.Has(CodeStoreRolledBack) || s.Has(CodeStoreChanged) || s.Has(CodeBackupDamaged)
}
