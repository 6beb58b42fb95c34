//go:build integration

package e2e

import (
	"regexp"
	"strings"
	"testing"
)

// TestLeaderDropsLargePackets: heartbeats pass, so Raft keeps a leader that can commit nothing.
func TestLeaderDropsLargePackets(t *testing.T) {
	t.Parallel()
	w := wire(newProtectedRig(t), 3)
	counted := regexp.MustCompile(`(?m)^quorate_unplanned_elections_total \d+`)
	before := counted.FindString(w.nodes["b"].metrics())
	w.leavesSmallMTU(t)
	if m := w.nodes["b"].metrics(); counted.FindString(m) == before || !strings.Contains(m, `quorate_link_up{member="a"} 0`) {
		t.Errorf("the metrics lack the election or the link:\n%s", m)
	}
}
