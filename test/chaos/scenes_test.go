//go:build integration

package chaos

import (
	"fmt"
	"testing"
	"time"
)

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
		waits := func() error { return decided([]*machine{reverted}, "disk_behind") }
		r.await("the agent to notice the revert", waits)
		time.Sleep(2 * foundingWait) // no timeout may end that wait
		r.await("the agent to wait on", waits)
		r.net.Join(behind.Host, reverted.Host)
		r.during(2*foundingWait, func() error {
			if o, err := behind.client.write(); err == nil {
				return fmt.Errorf("two disks that lack acknowledged writes acknowledged the %s", o)
			}
			return nil
		})
		r.await("the agent to wait for the third disk", func() error { return decided([]*machine{reverted}, "reverted_member_unresponsive") })
		r.heal()
		boot(good)
		r.settle()
		must(t, r.inEpoch(1)())
	})
}
