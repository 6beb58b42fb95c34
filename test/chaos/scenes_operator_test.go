//go:build integration

package chaos

import (
	"errors"
	"strings"
	"testing"
)

// TestOverrideVeto: an operator on a partitioned member declares a busy quorum lost.
func TestOverrideVeto(t *testing.T) {
	onRig(t, 3, func(r *rig) {
		survivor, old := r.members[0], r.members[1:]
		id := r.writeThrough(survivor).cluster
		r.partition(r.members[:1], old)
		declare := []string{"recover", "--yes", "--lost", old[0].name + "," + old[1].name}
		r.await("the command to show the veto", func() error {
			out, err := survivor.command(declare...)()
			if err == nil {
				t.Fatalf("the command succeeded beside a quorum: %s", out)
			}
			if !strings.Contains(out, "epoch 1 has quorum") || !strings.Contains(out, "--override-veto") {
				return errors.New(out)
			}
			return nil
		})
		if stored := r.store.Keys(clusterName + "/ledger/0000000001/verdict/"); len(stored) > 0 {
			t.Errorf("the refused command has left %v", stored)
		}

		r.excuses.mayLose[id] = r.history.now()
		if out, err := survivor.command(append(declare, "--override-veto")...)(); err != nil || !strings.Contains(out, "VETO") {
			t.Fatalf("overriding: %v: %s", err, out)
		}
		r.await("the next epoch", r.inEpoch(2))
		r.writeThrough(survivor)
		split{r, survivor, old, id}.fenced()
	})
}
