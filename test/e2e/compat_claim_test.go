//go:build integration

package e2e

import (
	"testing"
	"time"
)

// TestReleasedMembersCannotVeto: discovery alone does not end the epoch of an earlier release,
// whose silence proves nothing. An operator does.
func TestReleasedMembersCannotVeto(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a, d := r.machine("a", 11), r.machine("d", 21)
	a.program = releasedProgram(t, "2dc5007")
	r.list("a")
	a.start()
	r.voters(30*time.Second, "a")
	r.put(r.client("a"), "kept", "yes")
	r.backup(a)
	a.wipe()

	r.listStates("a=terminated", "d")
	d.start()
	d.holds(30*time.Second, "claim_unanswerable", 8)
	r.does("recover", "--agent", d.addr, "--lost", "a", "--yes")
	r.voters(time.Minute, "d")
	r.inEpoch(2, "d")
	r.wantValue(r.client("d"), "kept", "yes")
}
