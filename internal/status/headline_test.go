package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestBackupHeadline(t *testing.T) {
	const can = "can restore 2026-01-31T12:00:00Z to 2026-01-31T13:00:00Z; would lose "
	from := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	lost := cluster.Loss{ByOwner: true, Cause: cluster.CauseDataLost}
	blocked := Finding{Code: CodeNotBackedUp, Nodes: []string{"a"}}
	for want, change := range map[string]func(*Status){
		"backups ok: " + can + "nothing now":                         func(s *Status) { s.Degrade(CodeVotersUnhealthy, "b is down") },
		"backups ok: " + can + "the last 1s now":                     func(s *Status) { s.Unshipped = new(time.Millisecond) },
		"backups pending: " + can + "any later writes (not checked)": func(s *Status) { s.Log = &cluster.LogEnd{Revision: 10} },
		"backups pending: nothing can be restored yet":               func(s *Status) { s.Restorable = nil },
		"backups pending: the agent is comparing the store with etcd; nothing can be restored yet": func(s *Status) {
			s.Restorable, s.Nodes = nil, []Node{{Name: "a", Code: "backup_only_comparing"}}
			s.Findings = []Finding{blocked}
		},
		"backups STOPPED: why; " + can + "any later writes":                           func(s *Status) { s.BackupsStopped = "why" },
		"backups AT RISK: see the finding a_later_code below; " + can + "nothing now": func(s *Status) { s.Findings = []Finding{{Code: "a_later_code"}} },
		"DATA LOST: etcd no longer has its data, but the earlier backups are kept": func(s *Status) {
			s.Losses, s.State = []cluster.Loss{lost}, NoQuorum
			s.Degrade(CodeDataLost)
		},
		"DATA RESTORED: check etcd's data, and then acknowledge the earlier loss": func(s *Status) {
			s.Losses = []cluster.Loss{{ByOwner: true, Cause: cluster.CauseDataLost, RestoredAt: from}}
			s.Degrade(CodeDataLost)
		},
		"backups AT RISK: see the finding etcd_alarm below; " + can + "nothing now": func(s *Status) {
			s.Nodes = []Node{{Alarms: []string{"memberID:2 alarm:CORRUPT"}}}
			s.Degrade(CodeEtcdAlarm)
		},
		"backups AT RISK: a restore test found damage; " + can + "any later writes (not checked)": func(s *Status) {
			s.Degrade(CodeVotersUnhealthy)
			s.Degrade(CodeBackupDamaged)
		},
		"backups ok: can restore the state of 168h0m0s ago; would lose nothing now": func(s *Status) { s.Restorable.Ranges[0].To = from },
		"backups AT RISK: the v2 keys are in no backup; " + can + "no v3 write now": func(s *Status) {
			s.Nodes = []Node{{Notices: []string{"etcd has v2 keys"}, NoticeKinds: []cluster.FaultKind{cluster.FaultV2Keys}}}
		},
		"backups AT RISK: this version of etcd is not supported; a restore may fail": func(s *Status) {
			s.Degrade(CodeVotersUnhealthy)
			s.Degrade(CodeEtcdUnsupported)
		},
		"backups STOPPED: an agent cannot back up etcd; what can be restored is not checked yet": func(s *Status) {
			s.Restorable, s.BackupsUnread = nil, true
			s.Findings = []Finding{blocked}
		},
	} {
		s := Status{BackupOnly: true, State: Healthy, Epoch: 1, At: from.AddDate(0, 0, 7), Unshipped: new(time.Duration),
			Restorable: &cluster.Restorable{Ranges: []cluster.Range{{Epoch: 1, From: from, To: from.Add(time.Hour), LastRevision: 9}}}}
		change(&s)
		if got := BackupHeadline(s).String(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	if h := BackupHeadline(Status{}); h != nil {
		t.Errorf("without --backup-only: %s", h)
	}
}

func TestRestoreIsOfferedOnEvidence(t *testing.T) {
	for unchecked, want := range []bool{true, true, false} {
		next := firstStep(Status{BackupOnly: true, State: NoQuorum, Code: CodeNoLeader, Voters: 3, Unchecked: unchecked})
		if strings.Contains(fmt.Sprint(next.Actions), "restore --in-place") != want {
			t.Errorf("%d of 3 voters are not checked: %v", unchecked, next.Actions)
		}
	}
}
