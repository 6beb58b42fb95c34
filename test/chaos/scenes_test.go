//go:build integration

package chaos

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// TestStagingOnSameStore: a second group starts with an idle cluster's store and name.
func TestStagingOnSameStore(t *testing.T) {
	onRig(t, 3, func(r *rig) {
		r.writeThrough(r.members...)
		r.load.pause()
		time.Sleep(lossWindow) // the stored log stops growing
		staging := r.secondGroup(nil)
		r.refused(staging, vetoed)
		r.settle()
	})
}

// TestSurvivorBesideQuorum: a partitioned member is told that the others are terminated.
func TestSurvivorBesideQuorum(t *testing.T) {
	onRig(t, 3, func(r *rig) {
		alone, quorum := r.members[:1], r.members[1:]
		r.partition(alone, quorum)
		r.tell(alone, alone, quorum)
		r.refused(alone, vetoed, stillShipping)
		r.writeThrough(quorum...)
		r.tellTruth()
		r.heal()
		r.settle()
		must(t, r.inEpoch(1)())
	})
}

// TestWrongPeersFile: new machines are told that an idle cluster's members are terminated.
func TestWrongPeersFile(t *testing.T) {
	onRig(t, 3, func(r *rig) {
		r.writeThrough(r.members...)
		r.load.pause()
		time.Sleep(lossWindow) // the stored log stops growing
		r.refused(r.secondGroup(r.members), vetoed)
		r.settle()
	})
}

// TestToldByAnAgent: a superseded quorum without the store meets an agent of the later epoch.
func TestToldByAnAgent(t *testing.T) {
	onRig(t, 3, func(r *rig) {
		survivor, old := r.members[0], r.members[1:]
		split := r.supersede(survivor, func() {
			r.setStore(faultys3.Fails, old...)
			r.partition(r.members[:1], old)
		})
		r.writeThrough(old...) // the limit that quorate documents
		r.heal()
		split.fenced()
	})
}

// TestToldAfterAFreeze: a frozen quorum is superseded and continues. It reaches only the store,
// or only an agent of the later epoch.
func TestToldAfterAFreeze(t *testing.T) {
	for name, scene := range map[string]struct {
		kind  freezeKind
		blind func(r *rig, old []*machine)
	}{
		"by an agent":  {clocksRun, func(r *rig, old []*machine) { r.setStore(faultys3.Hangs, old...) }},
		"by the store": {clocksStop, func(r *rig, old []*machine) { r.partition(r.members[:1], old) }},
	} {
		t.Run(name, func(t *testing.T) {
			onRig(t, 3, func(r *rig) {
				survivor, old := r.members[0], r.members[1:]
				var thaw func()
				split := r.supersede(survivor, func() {
					thaw = freeze(old, scene.kind)
					scene.blind(r, old)
				})
				thaw()
				split.fenced()
			})
		})
	}
}

// TestRevertedDiskLate: the only disk with the newest writes is off. One of the other two
// never got them, and the third is reverted and starts long before it reaches a peer.
func TestRevertedDiskLate(t *testing.T) {
	onRig(t, 3, func(r *rig) {
		// The kernel keeps sending what a killed leader had queued, so the leader stays cut off.
		good := r.leader()
		behind, reverted := r.others(good)[0], r.others(good)[1]
		reverted.saveDisk()
		r.partition([]*machine{behind}, r.others(behind))
		for range 30 {
			r.writeThrough(good)
		}
		r.awaitShipped(good)
		powerOff(good, reverted)
		reverted.revertDisk()
		boot(reverted)
		time.Sleep(2 * foundingWait)
		waiting := decided([]*machine{reverted}, "disk_behind")
		r.net.Join(behind.Host, reverted.Host)
		r.during(2*foundingWait, func() error {
			if o, err := behind.client.write(); err == nil {
				return fmt.Errorf("two disks that lack acknowledged writes acknowledged the %s", o)
			}
			return nil
		})
		must(t, waiting)
		must(t, decided([]*machine{reverted}, "reverted_member_unresponsive"))
		r.heal()
		boot(good)
		r.settle()
		must(t, r.inEpoch(1)())
	})
}

// TestRevertedInStoreOutage: two disks are reverted while the store hangs. The third member is
// not an initial one, and its etcd is stopped by a signal, so it cannot win an election by luck.
func TestRevertedInStoreOutage(t *testing.T) {
	onRig(t, 3, func(r *rig) {
		r.replace(r.members[0])
		r.settle()
		reverted, good := r.members[:2], r.members[2]
		r.ageDisks(reverted...)
		resume := r.replicated()
		r.setStore(faultys3.Hangs, r.members...)
		powerOff(r.members...)
		resume()
		boot(good)
		var pid int
		r.await("the intact member's etcd to start", func() error {
			if pid = good.etcdPID(); pid == 0 {
				return errors.New("it does not run")
			}
			return nil
		})
		must(t, syscall.Kill(pid, syscall.SIGSTOP))
		for _, m := range reverted {
			m.revertDisk()
		}
		boot(reverted...)
		r.await("a reverted member to wait", func() error {
			if o, err := reverted[0].client.write(); err == nil {
				t.Fatalf("two disks that lack acknowledged writes acknowledged the %s", o)
			}
			return decided(reverted, "reverted_awaits_leader")
		})
		good.Thaw()
		r.writeThrough(r.members...)
		r.setStore(faultys3.Works, r.members...)
		r.settle()
		must(t, r.inEpoch(1)())
	})
}
