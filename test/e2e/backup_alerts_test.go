//go:build integration

package e2e

import (
	"strings"
	"testing"
	"time"
)

func TestShippingStopIsReported(t *testing.T) {
	t.Parallel()
	r := newRig(t, cheapPasswords)
	hosts, _ := r.backedUp(1)
	a := hosts[0]
	r.enableAuth(r.client("a"))
	root := r.asRoot("a")
	r.put(root, "k", "v")
	a.statusSays(`(?s)degraded.*\[shipping_stopped\]\n.*not reaching the backup store.*--etcd-user`)
	a.wantMetric("quorate_backup_shipping_stopped", "1")
	if n := strings.Count(a.log(), "log shipping has stopped"); n != 1 {
		t.Errorf("the stop was logged %d times", n)
	}
	_, err := root.AuthDisable(t.Context())
	must(t, err)
	a.wantMetric("quorate_backup_shipping_stopped", "0")
}

func TestLossOfAnOlderSnapshotIsReported(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--backup-delta=false")
	hosts, names := r.backedUp(1)
	a := hosts[0]
	r.writeMany(r.client("a"), "b/", 30)
	damage(t, r.object(r.backup(a).Object))
	a.wipe()
	a.start()
	r.voters(60*time.Second, names...)
	r.wantABC(names, 10, 0, 0)
	const loss = "up to revision 11 of epoch 1; later writes up to revision 41 of epoch 1 are lost"
	a.statusSays(loss)
	if journal := r.journal(); !strings.Contains(journal, loss) {
		t.Errorf("the journal lacks the loss:\n%s", journal)
	}
}
