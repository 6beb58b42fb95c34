package status

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestAuthTrouble(t *testing.T) {
	knows := func(name string, a cluster.Auth, epoch cluster.Epoch) func(map[string]*cluster.Report) {
		return at(name, func(r *cluster.Report) {
			r.Auth, r.Charter = a, &cluster.Charter{Epoch: epoch}
			r.Disk.Stamp = &cluster.Stamp{Epoch: epoch}
		})
	}
	for name, row := range map[string]struct {
		changes []func(map[string]*cluster.Report)
		want    Code
	}{
		"without the flag":                    {nil, ""},
		"the leader is an earlier release":    {changes(knows("b", cluster.AuthPending, 2)), "auth_pending"},
		"one agent has seen it":               {changes(knows("a", cluster.AuthOn, 2), knows("b", cluster.AuthPending, 2)), ""},
		"it was on in an earlier epoch":       {changes(knows("a", cluster.AuthPending, 3), knows("b", cluster.AuthOn, 2)), "auth_pending"},
		"it was disabled after one saw it on": {changes(knows("a", cluster.AuthOn, 2), knows("b", cluster.AuthOff, 2)), "auth_off"},
	} {
		reports, members := abc(row.changes...)
		if s := Summarize("c", 3, reports, members, moment); s.Code != row.want || (s.State == Healthy) != (row.want == "") {
			t.Errorf("%s: %s (%s), want %q", name, s.State, s.Code, row.want)
		}
	}
}
