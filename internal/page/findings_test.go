package page

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/statustest"
)

// TestLesserStepsMindTheUrgentFinding: a step that is safe alone must not cost the quorum, or fail for lack of it.
func TestLesserStepsMindTheUrgentFinding(t *testing.T) {
	type cluster = statustest.Cluster
	const noRestart, needsQuorum = "Restart no healthy voter", "Wait until the cluster has quorum"
	unfit := func(c *cluster) { c.N1.StoreUnfit = "racy" }
	damaged := func(c *cluster) { c.N1.Damaged = true }
	thirdDown := func(c *cluster) { c.N3.Etcd.Healthy = false }
	for name, row := range map[string]struct {
		changes     []func(*cluster)
		says, omits string
	}{
		"a restart beside a voter that is down": {[]func(*cluster){unfit, thirdDown}, noRestart, needsQuorum},
		"five voters can spare two":             {[]func(*cluster){unfit, statustest.VoterDown}, "restart the agents", noRestart},
		"a restart may end an outage":           {[]func(*cluster){unfit, statustest.MajorityLost}, "restart the agents", noRestart},
		"a snapshot without quorum":             {[]func(*cluster){damaged, statustest.MajorityLost}, needsQuorum, noRestart},
		"a snapshot with quorum":                {[]func(*cluster){damaged, thirdDown}, "Take a new snapshot", needsQuorum},
	} {
		step := fmt.Sprint(Explain(statustest.Status(row.changes...))[1].Next.Actions)
		if !strings.Contains(step, row.says) || strings.Contains(step, row.omits) {
			t.Errorf("%s: want %q, and not %q: %s", name, row.says, row.omits, step)
		}
	}
}

func TestRecoveryWarnsOfADamagedBackup(t *testing.T) {
	s := statustest.Status(statustest.MajorityLost, func(c *statustest.Cluster) { c.N1.Damaged = true })
	step := fmt.Sprint(firstStep(s).Actions)
	if warning := strings.Index(step, "backup_damaged"); warning < 0 || warning > strings.Index(step, "quorate recover") {
		t.Errorf("want the warning before the command: %s", step)
	}
}

// TestNoRecoveryBesideAnotherCluster: this agent's cluster has no quorum, and two others have.
func TestNoRecoveryBesideAnotherCluster(t *testing.T) {
	s := statustest.Status(statustest.MajorityLost).BesideCluster("2 clusters accept writes")
	if all := fmt.Sprint(Explain(s)); s.Code != control.CodeTwoClusters || strings.Contains(all, "quorate recover") {
		t.Errorf("%s: %s", s.Code, all)
	}
}

func TestAnActionIsGivenOnce(t *testing.T) {
	s := statustest.Status(statustest.MajorityLost)
	s.BlockedPorts, s.Findings = []control.BlockedPort{{Node: "n1", Address: "10.0.0.1:2380", From: []string{"n2"}}}, nil
	all := fmt.Sprint(Explain(s))
	if strings.Count(all, "Allow TCP connections") != 1 || !strings.Contains(all, "Follow the next step of finding 1.") {
		t.Error(all)
	}
}
