//go:build integration

package e2e

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

func copyDisk(t testing.TB, to, from string) {
	t.Helper()
	must(t, os.RemoveAll(to))
	if out, err := exec.Command("cp", "-a", "--sparse=always", from, to).CombinedOutput(); err != nil && !bytes.Contains(out, []byte("No such file")) {
		t.Fatalf("%v: %s", err, out) // a running agent renames its temporary files
	}
}

// saveDisk and revertDisk are a VM snapshot and the return to it.
func (h *host) saveDisk()   { copyDisk(h.r.t, h.dataDir()+".saved", h.dataDir()) }
func (h *host) revertDisk() { copyDisk(h.r.t, h.dataDir(), h.dataDir()+".saved") }

// startUnchecked starts the hosts while the store fails, so that it shows a revert only once they
// serve. They lose the record that would show their directories as copies, which a VM snapshot is not.
func (r *rig) startUnchecked(hosts ...*host) {
	store, away := filepath.Join(r.dir, "store"), filepath.Join(r.dir, "store-away")
	must(r.t, os.WriteFile(away, nil, 0o600))
	exchange(r.t, store, away)
	var names []string
	for _, h := range hosts {
		must(r.t, os.RemoveAll(filepath.Join(h.dataDir(), "volume.json")))
		names = append(names, h.name)
	}
	startAll(hosts...)
	r.serving(time.Minute, names...)
	exchange(r.t, away, store)
}

// spoil changes the first MiB of each of etcd's files that matches the pattern.
func (h *host) spoil(pattern string, change func([]byte)) {
	t := h.r.t
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(h.dataDir(), "etcd", "member", pattern))
	if len(files) == 0 {
		t.Fatalf("%s has no %s", h.name, pattern)
	}
	for _, name := range files {
		f, err := os.OpenFile(name, os.O_RDWR, 0)
		must(t, err)
		data, err := io.ReadAll(io.LimitReader(f, 1<<20))
		must(t, err)
		change(data)
		_, err = f.WriteAt(data, 0)
		must(t, errors.Join(err, f.Close()))
	}
}

// backedUp starts a cluster of that size with ten keys a/… and a backup of them.
func (r *rig) backedUp(size int) (hosts []*host, names []string) {
	r.t.Helper()
	names = abc[:size]
	r.flags = append(r.flags, "--size", strconv.Itoa(size))
	for i, name := range names {
		hosts = append(hosts, r.machine(name, 11+i))
	}
	r.list(names...)
	startAll(hosts...)
	r.voters(40*time.Second, names...)
	r.writeMany(r.client(names...), "a/", 10)
	r.backup(hosts[0])
	return hosts, names
}

// wantABC checks the numbers of keys a/…, b/… and c/… on each of these members.
func (r *rig) wantABC(names []string, a, b, c int) {
	r.t.Helper()
	for _, name := range names {
		client := r.client(name)
		for prefix, n := range map[string]int{"a/": a, "b/": b, "c/": c} {
			r.wantMany(client, prefix, n)
		}
	}
}

func (h *host) quarantined() []string {
	dirs, _ := filepath.Glob(filepath.Join(h.dataDir(), "aside", "damaged-*", "member"))
	return dirs
}
