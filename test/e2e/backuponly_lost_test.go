//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestBackupOnlyDataLost: etcd starts empty. No command takes that state from either store until the loss is acknowledged.
func TestBackupOnlyDataLost(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, second, out := r.machine("a", 11), t.TempDir(), t.TempDir()
	o, c := r.own(etcdbin.V37, []*host{a}), r.client("a")
	a.backUp("--backup-copy", second)
	a.showsStatus("")
	for i := range 10 {
		r.put(c, fmt.Sprint("k", i%5), "v")
	}
	_, err := c.Delete(t.Context(), "k4")
	must(t, err)
	r.putStored(c, "k0", "last")
	exits := func(store string, want int, pattern string, args ...string) {
		t.Helper()
		r.eventually(ownedPatience, fmt.Sprint(args, " prints ", pattern), func() error {
			stdout, stderr, code := r.quorate(append(args, "--store", store, "--cluster", "test")...)
			if code != want || !regexp.MustCompile(pattern).MatchString(stdout+stderr) {
				return fmt.Errorf("exit code %d: %s%s", code, stdout, stderr)
			}
			return nil
		})
	}
	exits(second, 0, "last", "data", "get", "k0")

	o.stopEtcd(a)
	must(t, os.RemoveAll(a.ownersDir()))
	o.startEtcd(a)
	a.showsStatus("data_lost", "history=1/0")
	file := filepath.Join(out, "snapshot.db")
	const asks = `history=1/0  4 keys at revision 13, as of 20.*\n.*history=1/1  0 keys at revision 1, as of 20`
	for _, store := range []string{r.store, second} {
		for _, args := range [][]string{{"data", "get", "k0"}, {"data", "usage"}, {"data", "diff", "--from", "history=1/0"},
			{"backup", "export", file}, {"restore", "--dry-run"}, {"restore", "--to", filepath.Join(out, "data")}} {
			exits(store, 1, asks, args...)
		}
	}
	if left, _ := os.ReadDir(out); len(left) > 0 {
		t.Errorf("refused commands have left %v", left)
	}
	exits(r.store, 0, "it holds 0 keys", "restore", "--to", filepath.Join(out, "data"), "--at", "history=1/1")
	exits(r.store, 0, "it holds 4 keys", "backup", "export", file, "--at", "history=1/0")

	o.restore(file, "second")
	exits(r.store, 1, `history=1/0  4 keys.*\n.*newest.*history=2/0  4 keys`, "data", "get", "k0")
	a.showsStatus("data_lost")
	if text, code := a.command("acknowledge"); code != 0 {
		t.Fatal(text)
	}
	a.showsStatus("")
	exits(r.store, 0, `last(?s).*epoch 2`, "data", "get", "k0")
	exits(second, 0, `last(?s).*epoch 2`, "data", "get", "k0")
}

// TestBackupOnlyRevertAfterRestore: a restore is no loss of data, but a later revert of that disk is.
func TestBackupOnlyRevertAfterRestore(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, image := r.machine("a", 11), filepath.Join(r.dir, "image")
	o, c := r.own(etcdbin.V34, []*host{a}), r.client("a")
	a.backUp()
	r.putStored(c, "k", "exported")
	o.restore(r.exportNewest(), o.token)
	r.putStored(c, "k", "restored")
	a.showsStatus("", `"cause": "restore"`)
	must(t, os.CopyFS(image, os.DirFS(a.ownersDir())))
	r.putStored(c, "k", "later")
	o.stopEtcd(a)
	must(t, os.RemoveAll(a.ownersDir()))
	must(t, os.Rename(image, a.ownersDir()))
	o.startEtcd(a)
	a.showsStatus("data_lost", "history=1/1")
}

// TestBackupOnlyLostWithoutWAL: the agent cannot read the WAL, and clients soon pass the old revision.
func TestBackupOnlyLostWithoutWAL(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, wal := r.machine("a", 11), filepath.Join(r.dir, "wal")
	o, c := r.own(etcdbin.V37, []*host{a}, "--wal-dir", wal), r.client("a")
	a.backUp("--no-backup-delta", "--founding-wait", "8s")
	a.showsStatus("")
	r.put(c, "old", "v")
	if text, code := a.command("backup", "create"); code != 0 {
		t.Fatal(text)
	}
	o.stopEtcd(a)
	must(t, errors.Join(os.RemoveAll(wal), os.RemoveAll(a.ownersDir())))
	o.startEtcd(a)
	a.showsStatus("not_backed_up", "backup_only_comparing")
	for range 10 {
		r.put(c, "new", "v")
	}
	a.showsStatus("data_lost", "history=1/0")
}

// TestBackupOnlySidecar: the agent's container has no volume, and is created again under other host names.
func TestBackupOnlySidecar(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	r.own(etcdbin.V37, []*host{a}, "--initial-advertise-peer-urls", "http://localhost:2380", "--initial-cluster", "a=http://localhost:2380")
	for _, name := range []string{"first", "second"} {
		a.way = []string{"unshare", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, name}
		a.backUp("--host", a.addr)
		r.putStored(r.client("a"), "k", name)
		a.showsStatus("")
		a.term()
		must(t, os.RemoveAll(a.dataDir()))
	}
	r.storeSays("second", "data", "get", "k", "--at", "history=1/0")
}
