package status

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/plan"
)

func TestNextOpensTheBlockedPort(t *testing.T) {
	impaired := func(ailment string, backupOnly bool) Status {
		return Status{State: Degraded, Code: CodeVoterImpaired, BackupOnly: backupOnly, Nodes: []Node{{Name: "c", Ailment: ailment}}}
	}
	for name, row := range map[string]struct {
		status  Status
		actions int
	}{
		"it is the only fault": {impaired(plan.BadLink, false), 2},
		"with --backup-only":   {impaired(plan.BadLink, true), 1},
		"beside a slow disk":   {impaired(plan.SlowVoter, false), 2},
		"without quorum":       {Status{State: NoQuorum, Code: CodeNoLeader}, 2},
	} {
		row.status.BlockedPorts = []BlockedPort{{Node: "c", Address: "10.0.0.3:12380", From: []string{"a", "b"}}}
		if got := firstStep(row.status).Actions; len(got) != row.actions || !strings.Contains(got[0].Text, "from a, b to port 12380 on c") {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
