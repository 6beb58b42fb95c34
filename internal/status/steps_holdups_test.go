package status

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestHoldups(t *testing.T) {
	leader := Node{Name: "a", Role: "leader", Health: "healthy", Code: "learner_catching_up"}
	voter := func(name string, isSlow bool) Node {
		return Node{Name: name, Role: "voter", Health: "healthy", Slow: isSlow}
	}
	learner := func(fsync time.Duration) Node {
		return Node{Name: "b", Role: "learner", Health: "healthy", Fsync: fsync}
	}
	storeless, down := leader, Node{Name: "c", Role: "voter", Health: "silent"}
	storeless.StoreFails = true
	for name, row := range map[string]struct {
		code        Code
		nodes       []Node
		rolls       bool
		says, omits string
	}{
		"a learner that catches up":    {CodeTooFewVoters, []Node{leader, learner(time.Millisecond)}, false, "wait for it", "slow"},
		"nobody joins":                 {CodeTooFewVoters, []Node{voter("b", false)}, false, "Start an agent", "wait"},
		"a new node without the store": {CodeTooFewVoters, []Node{leader, {Name: "b", Role: "spare", StoreFails: true}}, false, "the store on b", "wait"},
		"a slow learner":               {CodeTooFewVoters, []Node{leader, learner(2 * time.Second)}, false, "b is slow", "wait"},
		"a store that fails":           {CodeTooFewVoters, []Node{storeless, voter("b", false)}, false, "Restore access to the store", "wait"},
		"a roll beside a dead voter":   {CodeVotersUnhealthy, []Node{leader, voter("b", false), down}, true, "waits until then", "are restarting"},
		"one slow voter":               {CodeQuorumSlow, []Node{leader, voter("b", false), voter("c", true)}, false, "Only etcd on c is slow", "reduce the load"},
		"a restart waits for it":       {CodeQuorumSlow, []Node{{Name: "a", Role: "leader", Code: "restart_voter_slow"}, voter("b", false), voter("c", true), {Name: "d", Role: "spare", Code: "standby_spare"}}, true, "quorate leave", "raise"},
		"two slow voters":              {CodeQuorumSlow, []Node{leader, voter("b", true), voter("c", true)}, false, "reduce the load", "Only etcd"},
	} {
		s := Status{State: Degraded, Code: row.code, Nodes: row.nodes, Voters: 3}
		if row.rolls {
			s.Roll = &cluster.Roll{Number: 1, Kind: cluster.RollRestart, State: cluster.RollOpen}
		}
		var text string
		for _, a := range firstStep(s).Actions {
			text += a.Text + "\n" + a.Command
		}
		if !strings.Contains(text, row.says) || strings.Contains(text, row.omits) {
			t.Errorf("%s: the next step must say %q, and not %q:\n%s", name, row.says, row.omits, text)
		}
	}
}
