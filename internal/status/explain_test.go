package status_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/testutil/statustest"
)

// TestLesserStepsMindTheUrgentFinding: a step that is safe alone must not cost the quorum, or fail for lack of it.
func TestLesserStepsMindTheUrgentFinding(t *testing.T) {
	type three = statustest.Cluster
	const noRestart, needsQuorum = "Restart no healthy voter", "Wait until the cluster has quorum"
	unfit := func(c *three) { c.N1.StoreUnfit = "racy" }
	damaged := func(c *three) { c.N1.Damaged = true }
	thirdDown := func(c *three) { c.N3.Etcd.Healthy = false }
	for name, row := range map[string]struct {
		changes     []func(*three)
		says, omits string
	}{
		"a restart beside a voter that is down": {[]func(*three){unfit, thirdDown}, noRestart, needsQuorum},
		"five voters can spare two":             {[]func(*three){unfit, statustest.VoterDown}, "restart the agents", noRestart},
		"a restart may end an outage":           {[]func(*three){unfit, statustest.MajorityLost}, "restart the agents", noRestart},
		"a snapshot without quorum":             {[]func(*three){damaged, statustest.MajorityLost}, needsQuorum, noRestart},
		"a snapshot with quorum":                {[]func(*three){damaged, thirdDown}, "Take a new snapshot", needsQuorum},
	} {
		step := fmt.Sprint(status.Explain(statustest.Status(row.changes...))[1].Next.Actions)
		if !strings.Contains(step, row.says) || strings.Contains(step, row.omits) {
			t.Errorf("%s: want %q, and not %q: %s", name, row.says, row.omits, step)
		}
	}
}

func TestRecoveryWarnsOfADamagedBackup(t *testing.T) {
	s := statustest.Status(statustest.MajorityLost, func(c *statustest.Cluster) { c.N1.Damaged = true })
	step := fmt.Sprint(status.Explain(s)[0].Next.Actions)
	if warning := strings.Index(step, "backup_damaged"); warning < 0 || warning > strings.Index(step, "quorate recover") {
		t.Errorf("want the warning before the command: %s", step)
	}
}

// TestNoRecoveryBesideAnotherCluster: this agent's cluster has no quorum, and two others have.
func TestNoRecoveryBesideAnotherCluster(t *testing.T) {
	s := statustest.Status(statustest.MajorityLost).BesideCluster("2 clusters accept writes")
	if all := fmt.Sprint(status.Explain(s)); s.Code != status.CodeTwoClusters || strings.Contains(all, "quorate recover") {
		t.Errorf("%s: %s", s.Code, all)
	}
}

func TestAnActionIsGivenOnce(t *testing.T) {
	s := statustest.Status(statustest.MajorityLost)
	s.BlockedPorts = []status.BlockedPort{{Node: "n1", Address: "10.0.0.1:2380", From: []string{"n2"}}}
	s.Degrade(status.CodeVoterImpaired)
	all := fmt.Sprint(status.Explain(s))
	if strings.Count(all, "Allow TCP connections") != 1 || !strings.Contains(all, "Follow the next step of finding 1.") {
		t.Error(all)
	}
}

// TestOneOutageHasOneStep: findings that follow from the store's keep their place, and repeat neither its error nor its step.
func TestOneOutageHasOneStep(t *testing.T) {
	const unmounted = "store: /backups is on another volume than before"
	outage := func(c *statustest.Cluster) {
		c.N1.Log = &cluster.LogReport{Shipping: true, Unable: "listing: " + unmounted, Stopped: "listing: " + unmounted, Failing: statustest.Now}
		c.N2.BackupFails, c.N3.DNSError = "the last 2 have failed: timeout", "denied"
	}
	for name, row := range map[string]struct {
		unavailable string
		ownSteps    string
	}{
		"the store fails":        {"", "[store_failing dns_failing]"},
		"it is not mounted":      {unmounted, "[dependency_missing dns_failing]"},
		"a port is taken, apart": {"health-port: address already in use", "[dependency_missing store_failing dns_failing]"},
	} {
		all := status.Explain(statustest.Status(outage, func(c *statustest.Cluster) { c.N1.Unavailable = row.unavailable }))
		var own []status.Code
		var details string
		for _, f := range all {
			if details += fmt.Sprint(f.Details); !strings.Contains(f.Next.Actions[0].Text, "probably the cause") {
				own = append(own, f.Code)
			}
		}
		if fmt.Sprint(own) != row.ownSteps || strings.Count(details, "listing: ") != 1 || !strings.Contains(details, "timeout") {
			t.Errorf("%s: %v have their own steps, with the details %s", name, own, details)
		}
	}
}

// TestFindingsWithoutQuorum: none reassures about clients, and each check asks an agent that responds.
func TestFindingsWithoutQuorum(t *testing.T) {
	for _, c := range statustest.Scenes() {
		if c.Code.IsOutage() {
			continue
		}
		s := statustest.Status(c.Change, statustest.MajorityLost)
		for _, f := range status.Explain(s) {
			lacksAgent := slices.ContainsFunc(f.Next.Actions, func(a status.Action) bool { return a.Command == "quorate doctor" && a.Agent == "" })
			if s.State == status.NoQuorum && (strings.Contains(f.Effect, "not affect clients") || lacksAgent) {
				t.Errorf("%s, %s: %+v", c.Code, c.Name, f)
			}
		}
	}
}

func TestStepsBesideAVoterThatIsGone(t *testing.T) {
	gone := func(c *statustest.Cluster) {
		c.N3, c.N1.Care.Ails = nil, []cluster.Ailment{{Member: 3, Kind: "unheard"}}
	}
	for name, row := range map[string]struct {
		change      func(*statustest.Cluster)
		finding     int
		says, omits string
	}{
		"a spare":      {func(c *statustest.Cluster) { c.N2.Code = "standby_spare" }, 0, "Bring back n3", "--size"},
		"a roll":       {func(c *statustest.Cluster) { c.N2.Code = "restart_voter_slow" }, 0, "Bring back n3", "slow"},
		"a full quota": {func(c *statustest.Cluster) { c.N1.Code, c.N1.Etcd.Errors = "nospace_full", []string{"NOSPACE"} }, 1, "--quota-backend-bytes", "Wait:"},
		"a pause": {func(c *statustest.Cluster) {
			c.N1.Code, c.N1.Lock = "maintenance_paused", &cluster.Lock{Number: 1, Holder: "ops", Expires: statustest.Now.Add(time.Hour)}
		}, 0, "First check with ops", "--size"},
		"its CA is wrong": {func(c *statustest.Cluster) {
			c.Add = func(s *status.Status) { s.NoteDistrusted([]string{"n3: unknown authority"}) }
		}, 0, "tls_rejected", "replace"},
		"no leader's agent watches it": {func(c *statustest.Cluster) { c.N1.Keeper = false }, 0, "cannot see whether etcd on n3", "etcd is down or"},
	} {
		got := fmt.Sprint(status.Explain(statustest.Status(gone, row.change))[row.finding])
		if !strings.Contains(got, row.says) || strings.Contains(got, row.omits) {
			t.Errorf("%s: want %q, and not %q: %s", name, row.says, row.omits, got)
		}
	}
}
