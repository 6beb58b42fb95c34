package status

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/plan"
)

func TestNextStepNamesTheCause(t *testing.T) {
	silent := Node{Name: "b", Role: "voter", Health: "silent"}
	for cause, nodes := range map[string][]Node{
		"etcd 3.5 is too old":      {{Health: "down", Doing: "start: resuming", Error: "etcd 3.5 is too old"}},
		"--backup-verify-key-file": {{Health: "no leader", Code: "backups_untrusted"}, {Name: "d", Code: "survivor_awaited"}},
		"the disk is full":         {{Health: "down", Code: "etcd_backoff", LastExit: "the disk is full"}},
		"--tls-names 10.9.1.1":     {{Health: "no leader", Code: plan.CodeDeadlocked, GiveUp: []string{"b"}, PeerRejects: "--tls-names 10.9.1.1"}},
		"connection refused":       {{Health: "no leader", StoreError: "connection refused"}, silent},
	} {
		nodes[0].Name, nodes[0].Role, nodes[0].Epoch = "a", "voter", 1
		got := fmt.Sprint(firstStep(Status{State: NoQuorum, Code: CodeNoLeader, Voters: len(nodes), Nodes: nodes}).Actions)
		if !strings.Contains(got, cause) || strings.Contains(got, "election") || strings.Contains(got, "under way") || strings.Contains(got, "quorate recover") {
			t.Errorf("%s: %s", cause, got)
		}
	}
}

func TestDoctorGoesToTheNodeAtFault(t *testing.T) {
	s := Status{State: Degraded, Nodes: []Node{{Name: "a", Role: "leader", Agent: "http://a"}, {Name: "b", Agent: "http://b"}}}
	for want, f := range map[string]Finding{"http://b": {Code: "discovery_failing", Nodes: []string{"b"}}, "http://a": {Code: CodeCopyBehind}} {
		if s.Findings = []Finding{f}; firstStep(s).Actions[0].Agent != want {
			t.Errorf("%s: %+v", f.Code, firstStep(s))
		}
	}
}

func TestRecoveryIsNeverTheSafeAction(t *testing.T) {
	all := firstStep(Status{State: NoQuorum, Code: CodeNoLeader, Voters: 2, Nodes: []Node{{Name: "a", Role: "voter", Epoch: 1}, {Name: "b", Role: "voter", Health: "silent"}}}).Actions
	if len(all) != 2 || all[0].Risky || !all[1].Risky {
		t.Errorf("%+v", all)
	}
}

func TestDoing(t *testing.T) {
	for want, n := range map[string]Node{
		"all is well":                        {Doing: "keep: all is well", Code: "steady_state"},
		"refuse: no key [backups_untrusted]": {Doing: "refuse: no key", Code: "backups_untrusted"},
	} {
		if got := Doing(n); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
