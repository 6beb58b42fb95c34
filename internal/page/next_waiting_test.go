package page

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

func TestNextStepNamesTheMemberThatARollWaitsFor(t *testing.T) {
	s := healthy().Status
	s.State, s.Code, s.Roll, s.Nodes[2].Health = control.Degraded, control.CodeVotersUnhealthy, &cluster.Roll{Number: 1, State: cluster.RollOpen}, "silent"
	if text, commands := told(s); !strings.HasPrefix(text, "Bring back c") || commands != "quorate roll --watch" {
		t.Errorf("got %q after:\n%s", commands, text)
	}
}

// After a total loss, an unreadable store looks like a new cluster.
func TestNextStepPromisesNoBootstrapBeforeTheStoreIsRead(t *testing.T) {
	s := control.Status{State: control.NoQuorum, Code: control.CodeNotBootstrapped, Nodes: []control.Node{{Name: "a", Code: "ledger_unread"}}}
	if text, _ := told(s); !strings.Contains(text, "restore access to the store") || strings.Contains(text, "bootstraps by itself") {
		t.Error(text)
	}
}
