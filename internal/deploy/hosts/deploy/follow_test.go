package deploy

import (
	"testing"

	"github.com/quorate/quorate/internal/control"
)

// After a total loss on new addresses, a lost member and its replacement have one name.
func TestBoardPrintsEachNodeOnce(t *testing.T) {
	said := ""
	board := (&Fleet{Say: func(host, line string) { said += host + ": " + line + "\n" }}).board()
	for range 3 {
		board(control.Status{Nodes: []control.Node{
			{Name: "a", Host: "http://10.0.0.1:2380", MemberID: 1, Role: "voter", Health: "silent", Doing: "-"},
			{Name: "a", Host: "10.0.1.1", Role: "spare", Health: "healthy", Doing: "wait"},
		}})
	}
	if want := "a (10.0.0.1): voter, unresponsive: -\na (10.0.1.1): spare, healthy: wait\n"; said != want {
		t.Errorf("got\n%swant\n%s", said, want)
	}
}

// Without --size a deployment waits for the voters that the agents want, as in an adopted cluster.
func TestWantedVoters(t *testing.T) {
	for _, row := range []struct {
		unset        bool
		agents, want int
	}{{true, 1, 1}, {true, 5, 5}, {true, 7, 5}, {true, 0, 3}, {false, 5, 3}} {
		f := Fleet{Nodes: make([]*Node, 5), Size: 3, DefaultSize: row.unset}
		if got := f.wanted(control.Status{Size: row.agents}); got != row.want {
			t.Errorf("%+v: got %d", row, got)
		}
	}
}
