//go:build integration

package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/faultys3"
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

// TestLossIsReported: the journal names exactly the lost revisions, and their path.
func TestLossIsReported(t *testing.T) {
	onRig(t, 3, func(r *rig) {
		survivor, old := r.members[0], r.members[1:]
		resume := r.load.pause()
		kept := r.writeThrough(survivor)
		r.setStore(faultys3.Fails, old...)
		r.partition(r.members[:1], old)
		r.excuses.mayLose[kept.cluster] = r.history.now()
		var last op
		for range 20 {
			last = r.writeThrough(old[0])
		}
		powerOff(old...)
		survivor.authorizeRecovery(old)
		r.await("the next epoch", r.inEpoch(2))
		r.writeThrough(survivor)
		r.setStore(faultys3.Works, old...) // they stay cut off, so the store must carry the news
		boot(old...)

		var s control.Status
		r.await("both losses in the status", func() (err error) {
			if s, err = survivor.status(); err == nil && (len(s.Losses) != 2 || s.Code != control.CodeWritesLost) {
				err = fmt.Errorf("it is %s [%s], with %v", s.State, s.Code, s.Losses)
			}
			return err
		})
		if s.State != control.Degraded {
			t.Errorf("the status is %s [%s]", s.State, s.Code)
		}
		i := slices.IndexFunc(s.Losses, func(l cluster.Loss) bool { return l.Node == old[0].name })
		if l := s.Losses[i]; l.FirstRevision != kept.revision+1 || l.LastRevision != last.revision || l.Uncertain || !strings.Contains(l.Path, "aside/epoch-1") {
			t.Errorf("revisions %d to %d are lost, but: %s", kept.revision+1, last.revision, l)
		}
		r.await("the loss in the journal", func() error {
			if journalled := r.journalledLosses(); !slices.ContainsFunc(journalled, s.Losses[i].Same) {
				return fmt.Errorf("it has %v", journalled)
			}
			return nil
		})
		r.heal()
		resume()
		split{r, survivor, old, kept.cluster}.acknowledgeLoss()
	})
}

func (r *rig) journalledLosses() (all []cluster.Loss) {
	for _, key := range r.store.Keys(clusterName + "/ledger/0000000002/journal/") {
		var entry struct {
			What struct{ Loss *cluster.Loss }
		}
		data, _ := r.store.Get(key)
		if must(r.t, json.Unmarshal(data, &entry)); entry.What.Loss != nil {
			all = append(all, *entry.What.Loss)
		}
	}
	return all
}

// TestRacyStore: the agents restart on a store whose create-if-absent is not atomic. The cluster
// serves, and after a total loss only an operator starts the next epoch.
func TestRacyStore(t *testing.T) {
	onRig(t, 3, func(r *rig) {
		r.store.Race(100 * time.Millisecond)
		powerOff(r.members...)
		boot(r.members...)
		r.await("the status to name the store", func() error {
			s, err := r.members[0].status()
			if err == nil && (s.State != control.Degraded || s.Code != control.CodeStoreUnconditional) {
				err = fmt.Errorf("%s [%s]", s.State, s.Code)
			}
			return err
		})
		last := r.awaitShipped(r.members[0])
		r.excuses.mayLose[last.cluster] = last.call

		old := slices.Clone(r.members)
		r.replace(old...)
		r.refused(r.members, "store_unconditional")
		r.members[1].authorizeRecovery(old)
		r.await("the next epoch", r.inEpoch(2))
		if by := r.bootstrapRecords()[1].By; by != r.members[1].name {
			t.Errorf("%s began the epoch", by)
		}
		r.checkWrites()
		r.store.Race(0)
		powerOff(r.members...)
		boot(r.members...)
		r.settle()
	})
}
