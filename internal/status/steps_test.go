package status

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

func threeVoters() Status {
	reports, members := abc()
	return Summarize("c", 3, reports, members, moment)
}

// outageOf is three voters without quorum: a decides as given, and b and c are unresponsive.
func outageOf(code plan.Code, doing string, giveUp ...string) Status {
	s := threeVoters()
	s.State, s.Code, s.Healthy, s.Leader = NoQuorum, CodeNoLeader, 0, ""
	s.Nodes[0].Health, s.Nodes[0].Epoch, s.Nodes[0].Code, s.Nodes[0].Doing = "no leader", 1, code, doing
	s.Nodes[0].GiveUp = giveUp
	s.Nodes[1].Health, s.Nodes[2].Health = "silent", "silent"
	return s
}

func told(s Status) (text, commands string) {
	var all []string
	for _, a := range firstStep(s).Actions {
		if text += a.Text + a.Error + "\n"; a.Command != "" {
			all = append(all, a.Command)
		}
	}
	return text, strings.Join(all, "; ")
}

func TestNextStepInAnOutage(t *testing.T) {
	type status = Status
	const watch, recoverBoth = "quorate status --watch", "quorate recover --lost b,c --wait"
	decide := func(code plan.Code, doing string, giveUp ...string) func(*status) {
		return func(s *status) { s.Nodes[0].Code, s.Nodes[0].Doing, s.Nodes[0].GiveUp = code, doing, giveUp }
	}
	storeFails := func(f Finding) func(*status) {
		f.Code = CodeStoreFailing
		return func(s *status) {
			s.Stores, s.Store, s.Findings = &Stores{}, "--from-copy", []Finding{{Code: s.Code}, f}
		}
	}
	answers := func(n *Node, health string, epoch cluster.Epoch, code plan.Code) {
		n.Health, n.Epoch, n.Code = health, epoch, code
	}
	for name, c := range map[string]struct {
		change         func(*status)
		text, commands string
	}{
		"a majority is unresponsive": {func(*status) {}, "Only if the machines or disks of b, c will never come back", recoverBoth},
		"in the first seconds":       {decide("etcd_not_ready", "wait: x"), "Bring back b and c", recoverBoth},
		"paused": {func(s *status) {
			s.Lock = &cluster.Lock{Holder: "ann"}
			decide("recovery_paused", "wait: paused (ann: `quorate recover --lost a`)")(s)
		}, "check with ann", "quorate resume --force; " + recoverBoth},
		"the agent has just started":     {func(s *status) { s.Starting = true }, "just started", watch},
		"TLS hides the others":           {func(s *status) { s.Distrusted = []string{"b"} }, "Do not declare them lost", ""},
		"vetoed":                         {decide("recovery_vetoed", "refuse: x", "b", "c"), "Do not recover while it runs", ""},
		"the log is still uploaded":      {decide("log_still_shipping", "wait: x"), "Do not recover while it runs", ""},
		"recovering":                     {decide("recover_from_survivor", "recover: x"), "under way", watch},
		"a refusal that loses data":      {decide("nothing_to_restore", "refuse: run `quorate recover --empty`"), "Bring back", ""},
		"the planner names them":         {decide("disk_behind", "wait: x", "c"), "of c will never", "quorate recover --lost c --wait"},
		"0.5.0 names them only in words": {decide("disk_behind", "wait: or `quorate recover --lost c`"), "Bring back", ""},
		"a restore fails": {func(s *status) {
			s.Nodes[0].Doing, s.Nodes[0].Error = "found: x", "/d has 3 MiB free and 256 MiB are needed"
		}, "Bring back", ""},
		"an election": {func(s *status) {
			answers(&s.Nodes[1], "no leader", 1, "etcd_not_ready")
			answers(&s.Nodes[2], "no leader", 1, "etcd_not_ready")
		}, "election", watch},
		"a deadlock": {func(s *status) {
			decide(plan.CodeDeadlocked, "wait: x", "b", "c")(s)
			answers(&s.Nodes[1], "no leader", 1, "etcd_not_ready")
			answers(&s.Nodes[2], "down", 1, "etcd_backoff")
		}, "Only if disks were reverted", recoverBoth},
		"one can be repaired":             {func(s *status) { answers(&s.Nodes[1], "down", 1, "etcd_backoff") }, "For b (`etcd_backoff`)", ""},
		"one has no volume mounted":       {func(s *status) { answers(&s.Nodes[1], "down", 0, "disk_unread") }, "For b (`disk_unread`)", ""},
		"one is wiped, and says so":       {func(s *status) { answers(&s.Nodes[1], "down", 0, "member_may_be_newer") }, "Bring back c", "quorate recover --lost c --wait"},
		"one is wiped, no store":          {func(s *status) { answers(&s.Nodes[1], "down", 0, "recovery_no_store") }, "Bring back c", recoverBoth},
		"the store is lost too":           {storeFails(Finding{Variant: onlyCopyLeft}), "store is lost too", "quorate recover --from-copy --wait"},
		"0.5.0 says so without a variant": {storeFails(Finding{}), "store is lost too", "quorate recover --from-copy --wait"},
		"an error names the flag":         {storeFails(Finding{Nodes: []string{"a"}}), "Bring back", recoverBoth},
		"a fatal entry": {func(s *status) {
			s.Code, s.Fatal = CodeFatalEntry, cluster.FatalEntry{Index: 7, Lost: "b,c"}
		}, "of b, c will never come back", "quorate recover --before-entry 7 --lost b,c"},
		"all are lost, and new machines have their names": {func(s *status) {
			s.Nodes[0] = Node{Name: "a", MemberID: 1, Host: "http://10.0.0.1:2380", Role: "voter", Health: "silent"}
			s.Nodes = append(s.Nodes, Node{Name: "a", Host: "10.0.1.1", Role: "spare", Health: "idle", Code: "quorum_may_return"})
		}, "Bring back a (10.0.0.1), b and c", "quorate recover --lost a,b,c --wait"},
	} {
		s := outageOf("quorum_may_return", "wait: x")
		c.change(&s)
		if text, commands := told(s); !strings.Contains(text, c.text) || commands != c.commands {
			t.Errorf("%s: want %q and %q, got %q after:\n%s", name, c.text, c.commands, commands, text)
		}
	}
}

// TestNextStepIsSafe tries every status code with every decision that the runbook knows.
func TestNextStepIsSafe(t *testing.T) {
	unsafe := regexp.MustCompile(`--override|--force|--empty|--give-up|--yes|--no-log|force-new-cluster|\brm |(?i:\bdelete\b)|member remove`)
	for _, code := range Codes() {
		for decision := range decisions() {
			s := outageOf(decision, "wait: x")
			if s.Code = code; !code.IsOutage() {
				s.State = Degraded
			}
			text, commands := told(s)
			switch {
			case text == "" || strings.Contains(text, "for its release") || !strings.HasPrefix(firstStep(s).Section, "docs/"):
				t.Fatalf("%s has no next step", s.Code)
			case unsafe.MatchString(strings.ReplaceAll(text+commands, "quorate resume --force", "")), // it loses nothing
				s.State == Degraded && strings.Contains(text+commands, "quorate recover"):
				t.Errorf("%s, %s: %s%s", s.Code, decision, text, commands)
			case strings.Contains(text+commands, "--lost") && !strings.Contains(text, "will never come back"):
				t.Errorf("%s, %s: --lost without its condition: %s%s", s.Code, decision, text, commands)
			}
		}
	}
}

func TestSinceAndLastHeard(t *testing.T) {
	s := outageOf("", "")
	if got := Since(s) + LastHeard(s, s.Nodes[1]); got != "" {
		t.Errorf("neither is known: %q", got)
	}
	s.At = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	s.AgentStarted, s.Since = s.At.Add(-time.Hour), s.At.Add(-time.Minute)
	s.Nodes[1].LastHeard = Heard{At: s.At.Add(-62 * time.Second), Index: 9}
	got := []string{Since(s), LastHeard(s, s.Nodes[0]), LastHeard(s, s.Nodes[1]), LastHeard(s, s.Nodes[2])}
	s.Since = s.AgentStarted
	want := []string{"since 2026-01-02 03:03:05 UTC (1m0s ago)", "", "last heard 1m2s ago, at Raft index 9", "not heard since this agent started, 1h0m0s ago",
		"since this agent started at 2026-01-02 02:04:05 UTC (1h0m0s ago), or longer"}
	if got = append(got, Since(s)); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

// firstStep is the next step of the most urgent finding. A status without findings gets that of its code.
func firstStep(s Status) NextStep {
	if len(s.Findings) == 0 {
		s.Findings = []Finding{{Code: s.Code}}
	}
	return Explain(s)[0].Next
}
