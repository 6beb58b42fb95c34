package file

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/peers/entry"
)

func TestStateInCapitals(t *testing.T) {
	ports := entry.Ports{Client: 1, Peer: 2, Agent: 3}
	if got, err := parse([]byte("- {name: a, host: h, state: RUNNING}"), ports); err != nil || got[0].State != cluster.Running {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := parse([]byte("- {name: a, host: h, state: TERMINATED}"), ports); err == nil {
		t.Error("Google's word for a stopped machine counts as a lost disk")
	}
}
