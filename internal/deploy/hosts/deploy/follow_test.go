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
