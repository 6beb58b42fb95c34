//go:build integration

package replay

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
)

// smallDisk is one of so many bytes, and fills it.
func smallDisk(t *testing.T, size string) (dir string, fill func()) {
	t.Helper()
	dir = t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Fatalf("this test wants CAP_SYS_ADMIN: run it as root: %v", err)
	}
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	return dir, func() {
		f, err := os.Create(filepath.Join(dir, "full"))
		if err != nil {
			t.Error(err)
			return
		}
		defer f.Close()
		at := int64(0)
		for size := int64(1 << 30); size >= 4096; size /= 2 {
			for unix.Fallocate(int(f.Fd()), 0, at, size) == nil {
				at += size
			}
		}
	}
}

// roomOfANew is more than a new database takes without its file getting longer, in bytes.
const roomOfANew = 40 << 20

func putOf(t *testing.T, size int) []byte {
	return marshal(t, &pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: 1}, Put: &pb.PutRequest{Key: []byte("k"), Value: make([]byte, size)}})
}

// TestDiskFills: a disk that takes no more while the log is replayed is told as that,
// and no log is blamed.
func TestDiskFills(t *testing.T) {
	arc, _ := written(t, 5000, slices.Repeat([][]byte{putOf(t, 1<<20)}, roomOfANew>>20)...)
	dir, fill := smallDisk(t, "600m")
	plans, err := Survey(t.Context(), arc.src, Cut{})
	if err != nil {
		t.Fatal(err)
	}
	into := filepath.Join(dir, "into")
	r, err := Build(t.Context(), arc.src, plans[0], func(what string, done, _ int64) {
		if what == "log" && done == 3 {
			fill()
		}
	}, newNode(t, "3", into).target(0))
	if !errors.Is(err, backup.ErrNoRoom) || errors.Is(err, ErrUnreplayable) {
		t.Errorf("built %+v, %v", r, err)
	}
	if _, err := os.Stat(into); err == nil {
		t.Error("and yet it is there")
	}
}

// TestWorkerCannotWrite: whether it finds out while it applies an entry or beside
// that, the log is not to blame.
func TestWorkerCannotWrite(t *testing.T) {
	for name, n := range map[string]int{"while it applies": batch + 1000, "beside that": 1000} {
		t.Run(name, func(t *testing.T) {
			dir, fill := smallDisk(t, "64m")
			db := filepath.Join(dir, "db")
			copyFile(t, db, emptyDB(t))
			w, err := startWorker(t.Context(), opening{DB: db})
			if err != nil {
				t.Fatal(err)
			}
			defer w.stop()
			fill()
			var puts []*raftpb.Entry
			for i := range n {
				puts = append(puts, entryAt(uint64(11+i), putOf(t, roomOfANew/n)))
			}
			s := chain.Segment{Entries: puts}
			if err = w.apply(s); err == nil {
				err = w.settle(0)
			}
			if err == nil { // it writes each few seconds at least
				<-w.proc.Ended()
				err = w.apply(s)
			}
			if err == nil || errors.Is(err, ErrUnreplayable) {
				t.Errorf("%v", err)
			}
			t.Log(err)
		})
	}
}
