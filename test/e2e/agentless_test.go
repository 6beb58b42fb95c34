//go:build integration

package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// The members' agents die, and their etcds serve on. A spare sees no quorum, and nobody can veto.
func TestRecoverBesideAgentlessQuorum(t *testing.T) {
	t.Parallel()
	r, a, b, c := formed(t)
	spare, second := r.machine("d", 14), r.machine("e", 15) // a restore needs two
	r.list("a", "b", "c", "d", "e")
	spare.start()
	second.start()
	r.eventually(time.Minute, "a snapshot is stored", func() error {
		_, errOut, code := r.quorate("backup", "create", a.agentFlag())
		if code != 0 {
			return errors.New(errOut)
		}
		return nil
	})
	spare.observes("the members", func(o plan.Observation) bool {
		return len(o.Reports) == 4 && len(o.Ledger.Checkpoint.Value().Members) == 3
	})
	for _, h := range []*host{a, b, c} {
		h.killAgent()
	}
	spare.observes("three etcds without agents", func(o plan.Observation) bool { return len(o.Strangers) == 3 && len(o.Reports) == 1 })
	r.eventually(time.Minute, "recover names the etcds", func() error {
		out, errOut, code := r.quorate("recover", spare.agentFlag(), "--lost", "a,b,c", "--yes")
		if code == 0 {
			t.Fatalf("the recovery was authorized:\n%s", out)
		}
		if !strings.Contains(errOut, "etcd still answers on a, b, c") {
			return errors.New(errOut)
		}
		return nil
	})
}
