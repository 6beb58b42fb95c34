//go:build integration

package e2e

import (
	"fmt"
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
