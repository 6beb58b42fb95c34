package etcd

import (
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/cluster"
)

// A database that cannot be opened says nothing about its contents.
func TestCheckDatabaseNeedsEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		create  func(db string) error
		damaged bool
	}{
		"zeros":       {func(db string) error { return os.WriteFile(db, make([]byte, 1<<15), 0o600) }, true},
		"a directory": {func(db string) error { return os.Mkdir(db, 0o700) }, false},
		"a link loop": {func(db string) error { return os.Symlink(db, db) }, false},
	} {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Dir(datadir.ToBackendFileName(dir)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := c.create(datadir.ToBackendFileName(dir)); err != nil {
			t.Fatal(err)
		}
		if got := CheckDatabase(dir); (got != "") != c.damaged {
			t.Errorf("%s: damage %q, want damaged=%t", name, got, c.damaged)
		}
	}
}

// etcd locks its database before it creates the WAL. That is neither damage nor an empty disk.
func TestFirstStartIsNoDamage(t *testing.T) {
	dir := t.TempDir()
	etcdDir := filepath.Join(dir, "etcd")
	must(t, os.MkdirAll(filepath.Dir(datadir.ToBackendFileName(etcdDir)), 0o700))
	db, err := bolt.Open(datadir.ToBackendFileName(etcdDir), 0o600, nil)
	must(t, err)
	defer db.Close()
	r := NewDiskReader(dir, etcdDir)
	d := r.Read()
	if r.Examine(&d); d.State != cluster.DiskUnread || d.Damage != "" || d.Detail != errCreating.Error() {
		t.Errorf("state %q, damage %q, detail %q", d.State, d.Damage, d.Detail)
	}
}
