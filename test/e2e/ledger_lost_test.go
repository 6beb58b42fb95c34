//go:build integration

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestAnotherStore: a cluster that has recovered before is given another store, and
// goes on there: its charter, its backups.
func TestAnotherStore(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(30*time.Second, "a")
	r.put(r.client("a"), "kept", "yes")
	r.backup(a)
	a.wipe()
	a.start()
	r.voters(30*time.Second, "a")
	r.inEpoch(2, "a")
	if out, code := a.roll("roll").end(); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, out)
	}
	a.term()
	must(t, os.Rename(filepath.Join(r.dir, "store"), filepath.Join(r.dir, "old-store")))
	a.start()
	r.voters(30*time.Second, "a")
	r.eventually(30*time.Second, "a backup in the new store", func() error {
		_, err := r.charter(strings.Replace(firstCharter, "1/", "2/", 1))
		return err
	})
	if b := r.backup(a); b.Epoch != 2 {
		t.Errorf("it is of epoch %d", b.Epoch)
	}
	r.inEpoch(2, "a")
	old := a.etcdPID() // a roll there has a number that the member has not done
	if out, code := a.roll("roll").end(); code != 0 || a.etcdPID() == old {
		t.Errorf("exit code %d, and etcd has not restarted:\n%s", code, out)
	}
}
