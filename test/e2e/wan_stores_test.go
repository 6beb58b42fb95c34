//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// TestRegionOfTheStoreLost: with three regions, the cluster and its backups outlive the first.
func TestRegionOfTheStoreLost(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 1, 1, 1)
	w.forms()
	w.losesRegion(1)
}

// losesRegion turns a region off and on under writes. The quorum must survive that.
func (w *wan) losesRegion(region int) {
	w.t.Helper()
	other, store := region%len(w.buckets)+1, 1
	if region == 1 {
		store = 2
	}
	name := w.names(other)[0]
	wr := w.writes(other, w.names(other)...)
	w.holds(2, wr.goesOn())
	w.usesStore(name, 1)

	w.powerOff(region)
	during := wr.goesOn()
	w.holds(store, during)
	var made cluster.Backup
	w.eventually(time.Minute, "a snapshot", func() error {
		out, errOut, code := w.quorateIn(other, "backup", "create", "-o", "json", w.nodes[name].agentFlag())
		if code != 0 {
			return fmt.Errorf("%s%s", out, errOut)
		}
		made = parsed[cluster.Backup](w.t, out)
		return nil
	})
	w.shows(name, "which store is missing", func(s control.Status) bool {
		return (region == 1) == (s.Find("store_failing").Variant == "copy_stands_in") && (region == 2) == (s.CopyBehind != "")
	})

	w.powerOn(region)
	w.voters(2*time.Minute, w.names()...)
	w.usesStore(name, 1)
	after := wr.goesOn()
	for _, r := range []int{1, 2} {
		w.holds(r, after)
		w.eventually(time.Minute, "both stores hold the snapshot", func() error {
			if _, found := w.buckets[r].Get("test/" + made.Key); !found {
				return fmt.Errorf("region %d lacks %s", r, made.Key)
			}
			return nil
		})
	}
	w.inEpoch(1, w.names()...)
	wr.wantNoLoss(w.names()...)
}

// TestBothStoresDown: the cluster serves on. Then only the copy returns, which has no conditional
// writes, and every disk is lost. The recovery restores what only the copy had received.
func TestBothStoresDown(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 0, 0, 1)
	w.buckets[2].NoConditions.Store(true)
	w.forms()
	a := w.nodes["a"]
	wr := w.writes(3, "a")
	w.holds(2, wr.goesOn())
	w.usesStore("a", 1)
	w.order("a", []string{"swap-stores", "--yes"}, 1, "does not support conditional writes")
	if out, _, _ := w.quorateBy(a.way, append([]string{"doctor"}, a.ran...)...); !strings.Contains(out, "it works as a copy") || !strings.Contains(out, "second store lag") {
		t.Errorf("doctor:\n%s", out)
	}

	w.powerOff(1)
	w.holds(2, wr.goesOn()) // for a segment that only the first store has, see TestBothStoresDownLogsDiffer
	w.powerOff(2)
	w.shows("a", "both failures", func(s control.Status) bool { return s.Store != "" && s.CopyBehind != "" })
	wr.goesOn()
	if got := a.metric("quorate_backup_copy_behind"); got != "1" {
		t.Errorf("quorate_backup_copy_behind is %q", got)
	}

	w.powerOn(2)
	a.killAgent() // the next one has never read the store
	a.run(a.ran)
	stored := wr.goesOn()
	w.holds(2, stored)

	a.wipe()
	w.powerOn(1)
	a.run(a.ran)
	w.voters(2*time.Minute, "a")
	w.inEpoch(2, "a")
	wr.wantUpTo(stored, "a")
}

// TestBothStoresDownLogsDiffer: each store continues the log in its own way, and then every disk
// is lost. The recovery waits, and a takeover keeps the copy's later writes.
func TestBothStoresDownLogsDiffer(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 0, 0, 1)
	w.forms()
	a := w.nodes["a"]
	wr := w.writes(3, "a")
	w.holds(2, wr.goesOn())
	w.powerOff(2)
	w.holds(1, wr.goesOn())
	w.powerOff(1)
	w.shows("a", "both failures", func(s control.Status) bool { return s.Store != "" && s.CopyBehind != "" })

	a.killAgent() // with its memory of the last segments
	w.powerOn(2)
	a.run(a.ran)
	w.holds(2, wr.goesOn())
	time.Sleep(10 * time.Second) // the copy gets more segments than the store has
	stored := wr.goesOn()
	w.holds(2, stored)

	a.wipe()
	w.powerOn(1)
	a.run(a.ran)
	a.holds(time.Minute, "copy_unanswered", 3)
	// The agent has just fetched segments from the copy. For a few seconds, that looks like a cluster that uploads its log.
	w.eventually(30*time.Second, "the takeover is accepted", func() error {
		out, errOut, code := w.quorateIn(w.region["a"], append(takeOver, a.agentFlag())...)
		t.Logf("exit code %d\n%s%s", code, out, errOut)
		if code != 0 && strings.Contains(errOut, "still uploading its Raft log") {
			return errors.New(errOut)
		} else if code != 0 {
			t.Fatal("the takeover was refused for another reason")
		}
		return nil
	})
	w.voters(time.Minute, "a")
	w.inEpoch(2, "a")
	wr.wantUpTo(stored, "a")
}
