//go:build integration

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestBackupCopy: a second store gets every backup; while it is away the first
// goes on alone and the lag grows; a cluster comes back from the copy.
func TestBackupCopy(t *testing.T) {
	t.Parallel()
	away := filepath.Join(t.TempDir(), "copy")
	keys := keyFlags(t)
	r := newRig(t, append(keys, "--size", "1", "--backup-copy", "file://"+away)...)
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(40*time.Second, "a")
	r.put(r.client("a"), "k", "v")
	made := r.backup(a) // though the copy's directory is not there
	r.eventually(20*time.Second, "the lag grows", func() error {
		if lag := a.metric("quorate_backup_copy_lag_seconds"); lag == "" || lag == "0" {
			return fmt.Errorf("it is %q", lag)
		}
		return nil
	})
	must(t, os.MkdirAll(away, 0o700))
	r.eventually(60*time.Second, "the copy has it", func() error {
		_, err := os.Stat(filepath.Join(away, "test", filepath.FromSlash(made.Key)))
		return err
	})
	r.eventually(20*time.Second, "the lag is gone", func() error {
		if lag := a.metric("quorate_backup_copy_lag_seconds"); lag != "0" {
			return fmt.Errorf("it is %q", lag)
		}
		return nil
	})
	a.term()
	must(t, os.RemoveAll(r.object("")))
	copied := append([]string{"--store", "file://" + away, "--cluster", "test"}, keys...)
	if out := r.does(append([]string{"backup", "verify"}, copied...)...); !strings.HasPrefix(out, "good  "+made.Key) {
		t.Errorf("the copy:\n%s", out)
	}
	dir := filepath.Join(t.TempDir(), "made")
	r.does(append([]string{"restore", "--to", dir, "--initial-cluster", "m=" + a.url(2380)}, copied...)...)
	a.runEtcd("m", dir)
	r.wantValue(r.client("a"), "k", "v")
}

// TestCopyEmptied: a copy that loses everything under a running cluster can take over again.
func TestCopyEmptied(t *testing.T) {
	t.Parallel()
	away := t.TempDir()
	r := newRig(t, "--size", "1", "--backup-copy", "file://"+away)
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(40*time.Second, "a")
	first, c := r.store, r.client("a")
	copied := func(key string) {
		r.put(c, key, "v")
		r.store = "file://" + away
		r.awaitShipped(c)
		r.store = first
		r.eventually(30*time.Second, "the copy has the ledger", func() error {
			_, err := os.Stat(filepath.Join(away, "test/ledger/0000000001/charter.json"))
			return err
		})
	}
	copied("before")
	must(t, os.Rename(filepath.Join(away, "test"), filepath.Join(away, "gone")))
	copied("after")

	a.wipe()
	must(t, os.RemoveAll(r.object("")))
	a.start()
	a.holds(30*time.Second, "copy_has_cluster", 3)
	r.does("recover", "--from-copy", "--yes", "--wait", a.agentFlag())
	r.inEpoch(2, "a")
	r.wantValue(r.client("a"), "after", "v")
}
