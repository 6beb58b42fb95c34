package status

import (
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/plan"
)

func TestNextStepForDisks(t *testing.T) {
	for name, c := range map[string]struct {
		code                       plan.Code
		doing, err, text, commands string
	}{
		"moved disks":         {plan.CodeCopiesAwaitStore, "wait: offered", "", "two clusters", "quorate recover --lost a,b,c --wait"},
		"vetoed copies":       {plan.CodeCopiesAwaitStore, "wait: x", "", "Restore access to the store", ""},
		"no space to recover": {plan.CodeNoSpaceToRecover, "refuse: x", "", "The epoch has not ended", ""},
		"no space to restore": {plan.CodeNoSpaceToRestore, "refuse: x", "", "Free space on the data volume of a", ""},
		"a full disk":         {"restore_from_disk", "recover: x", "mkdir: no space left on device", "Free space", ""},
		"a full quota":        {"restore_backup", "found: x", "write: " + syscall.EDQUOT.Error(), "Free space", ""},
	} {
		s := outageOf(c.code, c.doing)
		if c.commands != "" {
			s.Nodes[0].GiveUp = []string{"a", "b", "c"}
		}
		s.Nodes[0].Error, s.Nodes[1].Code = c.err, "survivor_awaited"
		if text, commands := told(s); !strings.Contains(text, c.text) || commands != c.commands {
			t.Errorf("%s: %s%s", name, text, commands)
		}
	}
}

func TestStalledAgentOffersNoRecovery(t *testing.T) {
	s := outageOf("serving_voter", "serve: x")
	if _, commands := told(s); !strings.Contains(commands, "recover") {
		t.Fatalf("without a stall: %q", commands)
	}
	s.Nodes[0].Stall = "the agent has not observed etcd for 5s"
	if text, commands := told(s); commands != "" || !strings.Contains(text, "Ask another node's agent") {
		t.Errorf("%s%s", text, commands)
	}
}
