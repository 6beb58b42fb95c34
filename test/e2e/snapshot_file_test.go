//go:build integration

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// savedSnapshot writes 20 keys to a plain etcd, deletes ten, and saves a snapshot as etcdctl does.
func (r *rig) savedSnapshot(etcd ...string) string {
	h, file := r.machine("plain", 30), filepath.Join(r.dir, "snapshot.db")
	cmd := exec.Command(etcd[0], append(etcd[1:], "--data-dir", h.dataDir(), "--listen-client-urls", h.url(2379), "--advertise-client-urls", h.url(2379),
		"--listen-peer-urls", h.url(2380), "--initial-advertise-peer-urls", h.url(2380), "--initial-cluster", "default="+h.url(2380))...)
	must(r.t, cmd.Start())
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	client := r.client("plain")
	r.writeMany(client, "a/", 10)
	r.writeMany(client, "b/", 10)
	_, err := client.Delete(r.t.Context(), "b/", clientv3.WithPrefix())
	must(r.t, err)
	if out, err := exec.Command(etcdbin.Etcdctl(r.t, etcdbin.V37), "--endpoints", h.url(2379), "snapshot", "save", file).CombinedOutput(); err != nil {
		r.t.Fatalf("%v: %s", err, out)
	}
	return file
}

// TestImportSnapshot bootstraps from a snapshot of each minor version, and exports the result for etcdutl.
func TestImportSnapshot(t *testing.T) {
	t.Parallel()
	for minor, command := range map[string][]string{"3.4": {etcdbin.Etcd(t, etcdbin.V34)}, "3.5": {etcdbin.Etcd(t, etcdbin.V35)}, "3.6": {etcdbin.Etcd(t, etcdbin.V36)}, "3.7": {program, "etcd"}} {
		t.Run(minor, func(t *testing.T) {
			t.Parallel()
			keys := keyFlags(t)
			r := newRig(t, keys...)
			imports := append([]string{"backup", "import", r.savedSnapshot(command...)}, r.storeFlags(keys)...)
			if out := r.does(imports...); !strings.Contains(out, "imported 10 keys at revision 22 (etcd "+minor) {
				t.Error(out)
			}
			a, b, c := r.trio()
			startAll(a, b, c)
			r.voters(40*time.Second, abc...)
			r.wantABC(abc, 10, 0, 0)
			if _, errOut, code := r.quorate(imports...); code != 1 || !strings.Contains(errOut, "never replaces") {
				t.Errorf("import over a live cluster: exit code %d: %s", code, errOut)
			}
			r.backup(a)
			client := r.client("a")
			r.writeMany(client, "c/", 5)
			r.awaitShipped(client, keys...)
			stopAll(a, b, c)

			file, dir := filepath.Join(r.dir, "export.db"), filepath.Join(r.dir, "restored")
			if minor == "3.7" { // through standard output
				must(t, os.WriteFile(file, []byte(r.does(append([]string{"backup", "export", "-"}, r.storeFlags(keys)...)...)), 0o600))
			} else {
				r.does(append([]string{"backup", "export", file}, r.storeFlags(keys)...)...)
			}
			if out, err := exec.Command(etcdbin.Etcdutl(t, etcdbin.V35), "snapshot", "restore", file, "--data-dir", dir).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			r.nodes["plain"].runEtcd("default", dir)
			r.wantABC([]string{"plain"}, 10, 0, 5)
		})
	}
}
