//go:build integration

package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestSlowVoterMakesWay rolls a cluster whose last follower stays slow. That one restarts first.
// The others wait until a spare has taken its place.
func TestSlowVoterMakesWay(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	d := r.machine("d", 14)
	r.list("a", "b", "c", "d")
	disk := r.mountSlow(c.dataDir())
	startAll(a, b, c)
	r.voters(60*time.Second, "a", "b", "c")
	r.leads(a)
	d.start()
	r.put(r.client("a"), "k", "before")
	disk.takes.Store(int64(1200 * time.Millisecond))
	r.ails(time.Minute, "c", "slow")

	good, slow := b.etcdPID(), c.etcdPID()
	a.roll("roll")
	r.eventually(2*time.Minute, "the slow member restarts", func() error {
		if pid := c.etcdPID(); pid == slow || pid == 0 {
			return fmt.Errorf("its etcd is process %d", pid)
		}
		return nil
	})
	if b.etcdPID() != good {
		t.Error("the good follower has restarted while the quorum needed the slow one")
	}
	r.voters(5*time.Minute, "a", "b", "d")
	r.rollIs(2*time.Minute, cluster.RollDone, "a", "b", "d")
	r.put(r.client("d"), "k", "after")
}
