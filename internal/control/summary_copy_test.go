package control

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestStores: a lag is shown only if the leader's agent has measured it, for the current roles.
func TestStores(t *testing.T) {
	current := cluster.CopyReport{Store: "one", Copy: "two"}
	slow, down, swapped := current, current, cluster.CopyReport{Store: "two", Copy: "one", Takeovers: 1}
	slow.Lag, slow.Late = cluster.Lag{Behind: time.Minute}, "slow"
	down.Lag, down.Late = cluster.Lag{Failing: "off"}, "off"
	for want, copies := range map[string][2]*cluster.CopyReport{
		`one 0s [] ""`: {&current, &current},
		`one 1m0s [] "the second store is not current: slow"`:                                                                     {&slow, &current},
		`one <nil> [] "the second store is not current: off"`:                                                                     {&down, &current},
		`two <nil> [a] "the agents disagree about which store is the copy: a cannot read the takeover in two yet"`:                {&current, &swapped},
		`one <nil> [] "the second store is not current: the leader's agent, a, has no --backup-copy, or runs an earlier release"`: {nil, &current},
	} {
		var s Status
		reports := []cluster.Report{{Name: "a", Copy: copies[0]}, {Name: "b", Copy: copies[1]}}
		s.noteStores(reports, reports[0])
		if got := fmt.Sprintf("%s %v %v %q", s.Stores.Store, s.Stores.CopyLag, s.Stores.NotFollowing, s.CopyBehind); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
