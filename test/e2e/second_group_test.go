//go:build integration

package e2e

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// TestSecondGroup: staging has production's store, name and backup keys, and its own CA.
func TestSecondGroup(t *testing.T) {
	t.Parallel()
	prod := newProtectedRig(t, "--size", "1")
	a := prod.machine("a", 11)
	prod.list("a")
	a.start()
	prod.voters(time.Minute, "a")
	prod.put(prod.client("a"), "password", "of production")
	prod.backup(a)
	a.crash()

	staging := newProtectedRig(t, "--size", "1", "--backup-key-dir", prod.keysDir)
	s := staging.machine("s", 11)
	staging.store = prod.store
	staging.list("s")
	s.start()
	s.says(time.Minute, string(plan.CodeOtherGroup))
	for until := time.Now().Add(10 * time.Second); time.Now().Before(until); { // twice what a recovery takes
		s.holds(10*time.Second, string(plan.CodeOtherGroup), 1)
	}
	status := func() string {
		out, _, _ := staging.quorate("status", s.agentFlag(), "--keys", staging.keysDir)
		return strings.Join(strings.Fields(out), " ")
	}
	if out := status(); !regexp.MustCompile(`restart their agents with another --cluster.* quorate recover --lost a --wait`).MatchString(out) {
		t.Errorf("status does not offer another name first, and then a recovery:\n%s", out)
	}

	a.start()
	prod.voters(time.Minute, "a")
	prod.inEpoch(1, "a")
	prod.wantValue(prod.client("a"), "password", "of production")
	s.term()
	s.start("--cluster", "staging")
	staging.voters(time.Minute, "s")
	if got, err := staging.client("s").Get(t.Context(), "password"); err != nil || got.Count != 0 {
		t.Errorf("staging has %v, %v", got, err)
	}

	// Production's own replacement needs no operator.
	a.wipe()
	prod.machine("b", 12)
	prod.list("b")
	prod.nodes["b"].start()
	prod.voters(time.Minute, "b")
	prod.wantValue(prod.client("b"), "password", "of production")

	// With a new CA, the command that status has shown recovers.
	prod.nodes["b"].wipe()
	s.wipe()
	s.start()
	s.says(time.Minute, string(plan.CodeOtherGroup))
	staging.does("recover", "--lost", "b", "--wait", "--yes", s.agentFlag())
	staging.wantValue(staging.client("s"), "password", "of production")
}
