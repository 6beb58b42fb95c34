package status

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestNextStepNamesTheMemberThatARollWaitsFor(t *testing.T) {
	s := threeVoters()
	s.State, s.Code, s.Roll, s.Nodes[2].Health = Degraded, CodeVotersUnhealthy, &cluster.Roll{Number: 1, State: cluster.RollOpen}, "silent"
	if text, commands := told(s); !strings.HasPrefix(text, "Bring back c") || commands != "quorate roll --watch" {
		t.Errorf("got %q after:\n%s", commands, text)
	}
}

// After a total loss, an unreadable store looks like a new cluster.
func TestNextStepPromisesNoBootstrapBeforeTheStoreIsRead(t *testing.T) {
	s := Status{State: NoQuorum, Code: CodeNotBootstrapped, Nodes: []Node{{Name: "a", Code: "ledger_unread"}}}
	if text, _ := told(s); !strings.Contains(text, "restore access to the store") || strings.Contains(text, "bootstraps by itself") {
		t.Error(text)
	}
}
