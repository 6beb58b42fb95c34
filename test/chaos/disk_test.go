//go:build integration

package chaos

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
)

func (m *machine) dataDir() string { return m.path("") }

// saveDisk takes a snapshot of the running machine's disk.
func (m *machine) saveDisk() {
	m.Freeze()
	m.copyDir(m.path(".saved"), m.dataDir())
	m.Thaw()
	m.r.note("save the disk of %s", m)
}

// revertDisk returns a powered-off machine to its snapshot.
func (m *machine) revertDisk() {
	m.r.note("revert the disk of %s", m)
	m.keepEtcdLog()
	m.copyDir(m.dataDir(), m.path(".saved"))
	must(m.r.t, os.Truncate(filepath.Join(m.dataDir(), "etcd.log"), 0))
}

// wipe empties a powered-off machine's disk.
func (m *machine) wipe() {
	m.r.note("wipe the disk of %s", m)
	m.keepEtcdLog()
	must(m.r.t, os.RemoveAll(m.dataDir()))
}

// damage writes n zeros at offset into the first of etcd's files that matches the pattern.
func (m *machine) damage(pattern string, offset int64, n int) {
	m.r.note("zero %d bytes at %d of %s on %s", n, offset, pattern, m)
	files, _ := filepath.Glob(filepath.Join(m.dataDir(), "etcd", "member", pattern))
	if len(files) == 0 {
		m.r.t.Fatalf("%s has no %s", m, pattern)
	}
	f, err := os.OpenFile(files[0], os.O_WRONLY, 0)
	must(m.r.t, err)
	_, err = f.WriteAt(make([]byte, n), offset)
	must(m.r.t, errors.Join(err, f.Close()))
}

func (m *machine) copyDir(to, from string) {
	must(m.r.t, os.RemoveAll(to))
	if out, err := exec.Command("cp", "-a", "--sparse=always", from, to).CombinedOutput(); err != nil {
		m.r.t.Fatalf("copying %s: %v: %s", from, err, out)
	}
}

// keepEtcdLog appends etcd's log to a file outside the disk.
func (m *machine) keepEtcdLog() {
	kept, _ := os.ReadFile(m.path(".etcd.log"))
	log, _ := os.ReadFile(filepath.Join(m.dataDir(), "etcd.log")) // etcd may never have run
	must(m.r.t, os.WriteFile(m.path(".etcd.log"), append(kept, log...), 0o644))
}
