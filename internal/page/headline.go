package page

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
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

func (h Headline) String() string {
	line, separator := h.Verdict, ": "
	for _, part := range []string{h.Cause, h.Restore, h.Loss} {
		if part != "" {
			line, separator = line+separator+part, "; "
		}
	}
	return line
}

// BackupHeadline returns nil unless someone else runs the cluster.
func BackupHeadline(s control.Status) *Headline {
	if !s.BackupOnly {
		return nil
	}
	if s.Has(control.CodeDataLost) { // the newest range is the empty cluster's, so it must not be offered
		h := &Headline{Verdict: "DATA LOST", Tone: "bad", Cause: "etcd no longer has its data, but the earlier backups are kept"}
		if s.IsRestoredSinceLoss() {
			h.Cause = "etcd has been restored, but the loss is not acknowledged yet"
		}
		return h
	}
	h := &Headline{Verdict: "backups ok", Tone: "good"}
	var isKnown bool
	h.Restore, h.Loss, isKnown = restoreAndLoss(s)
	isComparing := slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return n.Code == "backup_only_comparing" })
	switch stop, risk := whyStopped(s), whyAtRisk(s); {
	case stop == risks[control.CodeNotBackedUp] && s.Store == "" && isComparing:
		h.Verdict, h.Tone, h.Cause = "backups pending", "warn", "the agent is comparing the store with etcd"
	case stop != "":
		h.Verdict, h.Tone, h.Cause = "backups STOPPED", "bad", stop
	case risk != "":
		h.Verdict, h.Tone, h.Cause = "backups AT RISK", "warn", risk
	case !isKnown || s.Has(control.CodeNotBackedUp):
		h.Verdict, h.Tone = "backups pending", "warn"
	}
	return h
}

func restoreAndLoss(s control.Status) (restore, loss string, isKnown bool) {
	switch {
	case s.Has(control.CodeEtcdUnsupported):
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
	storeIsInDoubt := s.Has(control.CodeStoreRolledBack) || s.Has(control.CodeStoreChanged) || s.Has(control.CodeBackupDamaged)
	switch {
	case s.Unshipped == nil, isCutShort, newest.Epoch != s.Epoch, storeIsInDoubt:
		return restore, "would lose any later writes (not checked)", false
	case *s.Unshipped == 0 && hasV2Keys(s):
		return restore, "would lose no v3 write now", true
	case *s.Unshipped == 0:
		return restore, "would lose nothing now", true
	}
	return restore, "would lose the last " + (*s.Unshipped + time.Second - 1).Truncate(time.Second).String() + " now", true
}

func whyStopped(s control.Status) string {
	hasCurrentCopy := s.Stores != nil && s.CopyBehind == ""
	unable, isUnable := s.Find(control.CodeNotBackedUp)
	switch {
	case s.BackupsStopped != "":
		return s.BackupsStopped
	case isUnable && unable.Reason != control.NoSnapshotYet && s.Restorable == nil: // no other agent stands in
		return risks[control.CodeNotBackedUp]
	case s.State == control.NoQuorum:
		return "the cluster has no quorum"
	case s.Store != "" && !hasCurrentCopy: // the finding may be about one member only
		return "the store cannot be used"
	case s.Has(control.CodeHistoryDiverged):
		return "etcd's history differs from the stored one"
	case s.Has(control.CodeShippingStopped):
		return "new writes do not reach the store"
	}
	return ""
}

// whyAtRisk names the most urgent finding that concerns the backups.
func whyAtRisk(s control.Status) string {
	awaitsFirstSnapshot := false
	for _, f := range s.AllFindings() {
		switch {
		case f.Code == control.CodeNotBackedUp && f.Reason == control.NoSnapshotYet:
			awaitsFirstSnapshot = true
		case !slices.Contains(onlyOfMembers, f.Code):
			return cmp.Or(risks[f.Code], "see the finding "+string(f.Code)+" below")
		}
	}
	switch {
	case s.CopyBehind != "": // that is no finding while the leader's agent knows of no second store
		return risks[control.CodeCopyBehind]
	case awaitsFirstSnapshot:
	case hasV2Keys(s):
		return "the v2 keys are in no backup"
	case s.Lock != nil:
		return "snapshots are paused"
	}
	return ""
}

// risks are the findings in a few words. The headline leaves the rest to the finding itself.
var risks = map[control.Code]string{
	control.CodeNotBackedUp:        "an agent cannot back up etcd",
	control.CodeEtcdUnsupported:    "this version of etcd is not supported",
	control.CodeBackupDamaged:      "a restore test found damage",
	control.CodeStoreChanged:       "the change of store is not complete",
	control.CodeStoreRolledBack:    "the store has lost backups",
	control.CodeStoreFailing:       "requests to the store fail",
	control.CodeSnapshotsFailing:   "snapshots fail",
	control.CodeBackupKeysChanged:  "the backup keys have changed",
	control.CodeRestoreTestFailing: "restore tests fail",
	control.CodeCopyBehind:         "the second store is behind",
	control.CodeLogUnpruned:        "the stored log is not pruned",
	control.CodeStoreUnconditional: "the store's conditional writes are unsafe",
	control.CodeDependencyMissing:  "an agent lacks a store, a key or a password",
	control.CodeJobFailing:         "a background job keeps failing",
}

func hasV2Keys(s control.Status) bool { return s.Notice(cluster.FaultV2Keys) != "" }

// onlyOfMembers are the status codes that say nothing against the backups. Any other one counts as a risk.
var onlyOfMembers = []control.Code{control.CodeVotersUnhealthy, control.CodeVoterImpaired, control.CodeTooFewVoters, control.CodeQuorumSlow,
	control.CodeWritesStuck, control.CodeClientsRefused, control.CodeEtcdAlarm, control.CodeCannotStart, control.CodeFlagsRefused,
	control.CodeAgentStarting, control.CodeAgentsUnresponsive, control.CodeNoLeaderAgent, control.CodeCertificateRenewal}
