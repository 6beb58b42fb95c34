package deploy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts"
)

func TestLastingRefusals(t *testing.T) {
	nodes, began := []*Node{{Host: hosts.Host{Name: "a"}}}, time.Now()
	for _, c := range []struct {
		says  control.Node
		after time.Duration
		want  string
	}{
		{control.Node{Code: "data_other_cluster", Doing: "refuse: another's"}, time.Second, "<nil>"},
		{control.Node{Code: "data_other_cluster", Doing: "refuse: another's"}, refusalPatience, "a: refuse: another's"},
		{control.Node{Code: "ledger_lost"}, time.Hour, "<nil>"},
		{control.Node{Code: "ledger_unread", Error: "404"}, refusalPatience, "<nil>"},
		{control.Node{Code: "ledger_unread", Error: "404"}, storePatience, "a: its agent cannot read the store: 404"},
	} {
		c.says.Name = "a"
		r, s := refusals{}, control.Status{Nodes: []control.Node{c.says}}
		first := r.lasting(s, nodes, began)
		if got := fmt.Sprint(r.lasting(s, nodes, began.Add(c.after))); first != nil || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s after %s: %v, then %s", c.says.Code, c.after, first, got)
		}
	}
}
