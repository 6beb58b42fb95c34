package control

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// explain gives a finding its summary and its effect. special are the words that its sighting chose, if any.
func (s Status) explain(f Finding, special words) Finding {
	w := cmp.Or(special, s.specialWords(f), wordsByCode[f.Code])
	if w.summary == "" { // from a release without codes
		w.summary, f.Details = f.Reason, nil
	}
	if s.State == NoQuorum {
		w.effect = strings.TrimSuffix(w.effect, clientsUnaffected)
	}
	fill := strings.NewReplacer("{nodes}", cmp.Or(ListNames(f.Nodes), "some nodes"), "{tolerance}", s.describeTolerance(),
		"{healthy}", strconv.Itoa(s.Healthy), "{voters}", strconv.Itoa(s.Voters), "{size}", strconv.Itoa(s.Size))
	f.Summary, f.Effect = fill.Replace(w.summary), strings.TrimSpace(fill.Replace(w.effect))
	return f
}

// specialWords returns the words for a finding that the status's fields say more about, or none.
func (s Status) specialWords(f Finding) words {
	switch code := f.Code; {
	case code == CodeNotBootstrapped && s.hasUnreadLedger():
		return storeNotRead
	case code == CodeNotBackedUp && f.Reason == NoSnapshotYet:
		return noSnapshotYet
	case s.OnlyCompares(f):
		return comparing
	case code == CodeNoLeaderAgent && s.BackupOnly:
		return noSnapshotAgent
	case code == CodeNotBackedUp && f.Nodes == nil && s.BackupsStopped != "" && s.Proven:
		return noSourceLeft
	case code == CodeNotBackedUp && f.Nodes == nil && s.BackupsStopped != "":
		return noSourceUnchecked
	case code == CodeDataLost && s.IsRestoredSinceLoss():
		return dataRestored
	case code == CodeWritesLost && !slices.ContainsFunc(s.Losses, func(l cluster.Loss) bool { return !l.ByOwner && !l.Uncertain }):
		return writesMayBeLost
	case code == CodeEtcdAlarm && f.Alarm() == AlarmCorrupt:
		return corrupt
	case code == CodeEtcdAlarm && f.Alarm() == AlarmNoSpace:
		return outOfQuota
	case code == CodeVoterImpaired && s.ailOnly(f.Nodes, plan.SlowDisk):
		return slowDisk
	case code == CodeVoterImpaired && s.ailOnly(f.Nodes, plan.BadLink, ""): // a blocked port needs no ailment
		return badLink
	}
	return words{}
}

// etcd's alarms, the worse one first.
const (
	AlarmCorrupt = "CORRUPT"
	AlarmNoSpace = "NOSPACE"
)

// Alarm returns the worst alarm in the finding's details, or "". etcd's status gives alarms only as text.
func (f Finding) Alarm() string {
	details := strings.Join(f.Details, " ")
	for _, alarm := range []string{AlarmCorrupt, AlarmNoSpace} {
		if strings.Contains(details, alarm) {
			return alarm
		}
	}
	return ""
}

// ailOnly reports that each of those nodes has one of the ailments.
func (s Status) ailOnly(names []string, kinds ...string) bool {
	hasOther := func(n Node) bool { return slices.Contains(names, n.Name) && !slices.Contains(kinds, n.AilmentKind()) }
	return len(names) > 0 && !slices.ContainsFunc(s.Nodes, hasOther)
}

// describeTolerance is empty if the tolerance is not known.
func (s Status) describeTolerance() string {
	switch {
	case s.State == NoQuorum, s.Unchecked > 0, s.Tolerance < 0:
		return ""
	case s.Tolerance == 0:
		return "If any healthy voter fails, the cluster stops serving."
	case s.Tolerance == 1:
		return "The cluster can still survive the failure of one voter."
	}
	return fmt.Sprintf("The cluster can still survive the failure of %d voters.", s.Tolerance)
}

func (w words) since(t time.Time) words {
	w.summary = strings.Replace(w.summary, "{time}", Moment(t), 1)
	return w
}

// Moment is a time for people, to the second.
func Moment(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }

// ListNames joins names for a sentence: "a, b and c".
func ListNames(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}
