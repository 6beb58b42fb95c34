//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

// TestTakeover: the larger region is lost with the store. One command continues from the two
// survivors. The region returns as new members, and gets the store back.
func TestTakeover(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 3, 2)
	w.forms()
	near, far := w.writes(1, "a", "b", "c"), w.writes(2, "d", "e")
	w.holds(2, far.goesOn())
	w.usesStore("d", 1)
	w.order("d", takeOver, 1, "the cluster has quorum", "swap-stores")

	w.powerOff(1)
	w.losesQuorum("d")
	w.nodes["d"].holds(time.Minute, "recovery_member_list_unread", 3) // never by itself
	w.order("d", []string{"recover", "--lost", "a,b,c", "--yes"}, 1, "quorate recover --from-copy")
	w.order("d", append(takeOver, "--wait"), 0, "These disks will never come back: a, b, c.", "Epoch 1 ends", "were not asked", "has quorum in epoch 2")
	w.holds(2, far.goesOn())
	w.voters(time.Minute, "d", "e")
	w.order("e", takeOver, 1)

	w.powerOn(1)
	w.voters(2*time.Minute, w.names()...)
	w.inEpoch(2, w.names()...)
	w.holds(1, near.goesOn())
	w.order("a", []string{"acknowledge"}, 0) // the last writes may have reached only region 1
	w.shows("a", "a current copy", func(s control.Status) bool { return s.CopyBehind == "" })
	w.order("a", []string{"swap-stores", "--yes"}, 0, "s3://r1")
	for _, h := range w.nodes { // the command returns only when every agent has restarted
		if r, err := h.report(); err != nil || r.Copy.Takeovers != 2 {
			t.Fatalf("%s has not followed the swap: %+v, %v", h.name, r.Copy, err)
		}
	}
	w.eventually(time.Minute, "every agent has read the ledger", func() error {
		for _, h := range w.nodes {
			if r, err := h.report(); err != nil || r.Charter == nil {
				return fmt.Errorf("%s has not (%v)", h.name, err)
			}
		}
		return nil
	})
	last := far.goesOn()
	w.holds(1, last)
	w.holds(2, last)
	w.inEpoch(2, w.names()...)
	far.wantNoLoss(w.names()...) // a member that has answered a write holds it
	w.wantOneEpochAtATime(near, far)
}

// TestTakeoverInAPartition: a quorum that reaches either store vetoes. One that reaches neither
// cannot, and stops when the partition heals.
func TestTakeoverInAPartition(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 2, 1, 0, 0)
	w.store, w.copy = w.storeURL(3), w.storeURL(4)
	w.forms()
	old := w.writes(1, "a", "b")
	w.holds(4, old.goesOn())
	w.usesStore("c", 3)

	for _, unreached := range []int{3, 4} {
		w.cut(1, 2, unreached)
		w.losesQuorum("c")
		w.order("c", takeOver, 1, "veto", "epoch 1 has quorum")
		w.heal()
		w.usesStore("c", 3)
	}

	w.cut(1, 2, 4)
	w.cut(2, 3)
	w.losesQuorum("c")
	w.order("c", append(takeOver, "--wait"), 0, "were not asked")
	fresh := w.writes(2, "c")
	during := old.goesOn() // nothing can tell that side

	w.heal()
	w.voters(2*time.Minute, w.names()...)
	w.inEpoch(2, w.names()...)
	w.shows("c", "the lost writes", func(s control.Status) bool { return s.Code == control.CodeWritesLost })
	if lost := old.missing("c"); !slices.Contains(lost, during) {
		t.Errorf("the old epoch's write %s is in the new one", during.key)
	}
	w.nodes["a"].wantAside("epoch-1")
	fresh.wantNoLoss(w.names()...)
}

// TestTakeoverOnNewMachines: a machine waits in the other region, with its own peer list. The copy is behind,
// and maintenance is paused. The first region returns with empty disks, and does not recover from its store.
func TestTakeoverOnNewMachines(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 1, 0)
	w.forms()
	first := w.writes(1, "a")
	w.holds(2, first.goesOn())
	w.usesStore("a", 1)
	spare := w.add("s", 2)
	own := filepath.Join(w.dir, "standby.yaml")
	must(t, os.WriteFile(own, []byte("- {name: s, host: "+spare.addr+"}\n"), 0o600))
	w.peers = "file://" + own
	w.start("s")
	w.peers = ""
	stored := first.goesOn()
	w.holds(2, stored)
	w.order("a", []string{"pause", "--for", "1h", "--reason", "test"}, 0)
	w.eventually(time.Minute, "the copy has the pause", func() error {
		if len(w.buckets[2].Keys("test/ledger/lock/")) == 0 {
			return errors.New("not yet")
		}
		return nil
	})
	w.cut(1, 2)
	w.holds(1, first.goesOn())

	w.powerOff(1)
	w.losesQuorum("s")
	w.order("s", append(takeOver, "--wait"), 0, "(test) ends", "No disk that answers holds its data", "The last write in the second store is from")
	first.wantUpTo(stored, "s")

	must(t, os.RemoveAll(w.nodes["a"].dataDir()))
	w.powerOn(1)
	w.nodes["a"].says(time.Minute, "recovery_paused")
	w.order("a", []string{"resume"}, 0)
	w.nodes["a"].holds(time.Minute, "copy_unanswered", 3)
	w.heal()
	w.eventually(time.Minute, "a follows the takeover", func() error {
		r, err := w.nodes["a"].report()
		if err == nil && (r.Copy.Takeovers != 1 || r.Charter == nil || r.Charter.Nonce != spare.charter().Nonce) {
			err = fmt.Errorf("it knows %+v and %+v", r.Copy, r.Charter)
		}
		return err
	})
	w.shows("s", "the writes that only the former store holds", func(s control.Status) bool { return len(s.Losses) == 1 && s.Losses[0].InStore })
}
