package supervisor

import (
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// TestUnreadMarkOfForeignData: where nobody can tell whether an etcd that is not
// ours has served here, on data elsewhere, the disk does not count as empty.
func TestUnreadMarkOfForeignData(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, row := range map[string]struct {
		dir  string
		want cluster.DiskState
	}{
		"no mark":          {t.TempDir(), cluster.DiskEmpty},
		"a mark is unread": {file, cluster.DiskElsewhere},
	} {
		t.Run(name, func(t *testing.T) {
			a := New(node.New(node.Config{DataDir: row.dir, Host: "127.0.2.99", Etcd: etcd.Config{ClientPort: 2379}, Secure: node.Schemes{Client: "http"}}), Parts{})
			if got := a.lookForForeign(t.Context(), cluster.DiskEmpty); got != row.want {
				t.Errorf("the disk is %q, want %q", got, row.want)
			}
		})
	}
}

// TestOwnList: what our etcd told of the members does not outlive the data that it
// ran on.
func TestOwnList(t *testing.T) {
	told := []cluster.Member{{ID: 1, Name: "b"}}
	for name, row := range map[string]struct {
		disk  cluster.Disk
		stays bool
	}{
		"the same member":          {cluster.Disk{State: cluster.DiskData, MemberID: 1}, true},
		"another member":           {cluster.Disk{State: cluster.DiskData, MemberID: 2}, false},
		"the data is gone":         {cluster.Disk{State: cluster.DiskEmpty}, false},
		"a disk that says nothing": {cluster.Disk{MemberID: 1}, false},
	} {
		a := &Supervisor{localOf: 1, local: told}
		if got := a.ownList(row.disk); (len(got) > 0) != row.stays {
			t.Errorf("%s: %v", name, got)
		}
		a.local = told
		if got := a.ownList(row.disk); (len(got) > 0) != (row.disk.State == cluster.DiskData) {
			t.Errorf("%s, and its etcd has told again: %v", name, got)
		}
	}
}

// What the data says of its member's removal is looked at while no etcd runs
// on it, and a database that cannot be read says nothing. What etcd itself
// writes, internal/etcd's tests read.
func TestRemovedHere(t *testing.T) {
	dir := t.TempDir()
	a := New(node.New(node.Config{DataDir: dir, Name: "a", Etcd: etcd.Config{DataDir: dir}}), Parts{})
	data := func(id cluster.MemberID) Facts {
		return Facts{Disk: cluster.Disk{State: cluster.DiskData, MemberID: id}}
	}
	if a.removedHere(data(0xa)) {
		t.Error("removed, says a database that is not there")
	}
	file := filepath.Join(dir, "member", "snap", "db")
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	db, err := bolt.Open(file, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucket([]byte("members_removed"))
		if err == nil {
			err = b.Put([]byte("a"), []byte("removed"))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if a.removedHere(data(0xa)) {
		t.Error("removed, says a database that another holds")
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	running := data(0xa)
	running.Process.Running = true
	empty := data(0xa)
	empty.Disk.State = cluster.DiskEmpty
	for name, c := range map[string]struct {
		o    Facts
		want bool
	}{"its own id": {data(0xa), true}, "another's": {data(0xb), false}, "while etcd runs": {running, false}, "an empty disk": {empty, false}} {
		if got := a.removedHere(c.o); got != c.want {
			t.Errorf("%s: removed %v", name, got)
		}
	}
}
