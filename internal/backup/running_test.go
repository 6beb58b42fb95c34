package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/etcd"
)

// A survivor that still runs is restored in advance, and rebuilt for the new epoch with every write.
func TestRestoreOfARunningSurvivor(t *testing.T) {
	old := []*node{newNode(t, "x", "127.0.0.86"), newNode(t, "y", "127.0.0.87")}
	for _, n := range old {
		n.start(t, "--initial-cluster="+initialCluster(old...), "--initial-cluster-token=old")
	}
	survivor := old[0]
	c := survivor.connect(t)
	awaitServing(t, c)
	lease, err := c.Grant(t.Context(), 4000)
	if err != nil {
		t.Fatal(err)
	}
	acked := writeUntilKilled(t, c, 200, old[1])

	base := t.TempDir()
	early := Target{DataDir: filepath.Join(base, "early"), Name: "trial", PeerURL: "http://localhost:1", InitialCluster: "trial=http://localhost:1", Token: "trial"}
	restore := func(behind uint64) error {
		disk := etcd.ReadDisk(t.TempDir(), survivor.dir)
		disk.Index -= behind
		return SeedFromSurvivor(t.Context(), Survivor{Etcd: etcdCommand(t), DataDir: survivor.dir, Running: &disk, Scratch: filepath.Join(base, "copy"), Target: early})
	}
	if err := restore(1); !errors.Is(err, ErrChanged) {
		t.Fatalf("with a log that has grown: %v", err)
	}
	for err = ErrChanged; errors.Is(err, ErrChanged); { // etcd commits its last batch
		err = restore(0)
	}
	if err != nil {
		t.Fatal(err)
	}

	founder := newNode(t, "a", "127.0.0.89")
	if err := Rebuild(t.Context(), early.DataDir, founder.target([]*node{founder})); err != nil {
		t.Fatal(err)
	}
	founder.start(t)
	fresh := founder.connect(t)
	awaitServing(t, fresh)
	checkSeeded(t, fresh, acked, lease.ID)
	if now, err := (liveSource{fresh}).Status(t.Context()); err != nil || now.Revision < testBump || now.Revision >= 2*testBump {
		t.Errorf("state %+v, %v", now, err)
	}
	if list, err := fresh.MemberList(t.Context()); err != nil || len(list.Members) != 1 || list.Members[0].Name != "a" {
		t.Errorf("members %v, %v", list, err)
	}
}

func TestWhileUnchanged(t *testing.T) {
	name := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(name, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	commit := func(func() error) error { return db.Update(func(*bbolt.Tx) error { return nil }) }
	for range 2 { // bbolt takes turns between two meta pages
		if err := whileUnchanged(name, commit); !errors.Is(err, ErrChanged) {
			t.Errorf("after a commit: %v", err)
		}
		if err := whileUnchanged(name, func(unchanged func() error) error { return unchanged() }); err != nil {
			t.Errorf("without one: %v", err)
		}
	}
	if err := whileUnchanged(name, func(func() error) error { return os.ErrPermission }); !errors.Is(err, os.ErrPermission) {
		t.Errorf("after a failed copy: %v", err)
	}
}
