package status

import (
	"fmt"
	"strings"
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
		`one 0s [] ""`:       {&current, &current},
		`one 1m0s [] "slow"`: {&slow, &current},
		`one <nil> [] "off"`: {&down, &current},
		`two <nil> [a] "the agents disagree about which store is the copy: a cannot read the takeover in two yet"`: {&current, &swapped},
		`one <nil> [] "the leader's agent, a, has no --backup-copy"`:                                               {nil, &current},
	} {
		var s Status
		reports := []cluster.Report{{Name: "a", Copy: copies[0]}, {Name: "b", Copy: copies[1]}}
		f := facts{Status: &s, reports: reports, leader: reports[0], led: true}
		f.noteStores()
		if got := fmt.Sprintf("%s %v %v %q", s.Stores.Store, s.Stores.CopyLag, s.Stores.NotFollowing, strings.TrimPrefix(s.CopyBehind, "the second backup store (--backup-copy) is not up to date: ")); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
