//go:build integration

package e2e

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestRewindAfterTheLastSnapshot: without log shipping, a time after the last snapshot is
// restorable only while nothing has been written since.
func TestRewindAfterTheLastSnapshot(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--no-backup-delta")
	hosts, names := r.backedUp(1)
	a, client := hosts[0], r.client(names...)
	now := func() string { return time.Now().Format(time.RFC3339Nano) }
	r.does("rewind", a.agentFlag(), "--at", now(), "--dry-run")

	r.writeMany(client, "b/", 5)
	_, errOut, code := r.quorate("rewind", a.agentFlag(), "--at", now(), "--yes")
	nearest := regexp.MustCompile(`The nearest restorable point is --at (\S+)`).FindStringSubmatch(errOut)
	if code == 0 || nearest == nil {
		t.Fatalf("exit code %d: %s", code, errOut)
	}
	r.onlyEpochOne()
	if out := r.does("rewind", a.agentFlag(), "--at", nearest[1], "--dry-run"); !strings.Contains(out, "to undo: 5,") {
		t.Errorf("as advised:\n%s", out)
	}
}
