//go:build integration

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/quoratebin"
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

// The released version splices histories in its store. The current one must say so.
func TestSpliceInAReleasedStore(t *testing.T) {
	t.Parallel()
	for name, writes := range map[string]int{"in the log": 50, "under a snapshot": 10} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			var err error
			r.program, err = quoratebin.Released("628f637")
			must(t, err)
			hosts, names := r.aheadOfSavedDisks(1)
			revertAll(hosts...)
			r.voters(40*time.Second, names...)
			client := r.client("a")
			r.writeMany(client, "c/", writes)
			if r.awaitShipped(client); writes == 10 {
				r.backup(hosts[0])
			}
			stopAll(hosts...)
			r.program = ""
			for _, command := range [][]string{{"backup", "verify", "--deep", "--scratch", t.TempDir()}, {"restore", "--to", t.TempDir()}} {
				if out, errOut, code := r.quorate(append(command, r.storeFlags(nil)...)...); code != 1 || !strings.Contains(out+errOut, "two histories") {
					t.Errorf("%v: exit code %d\n%s%s", command, code, out, errOut)
				}
			}
		})
	}
}
