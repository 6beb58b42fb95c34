package reserve

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/volume"
)

// disk is the file system that holds dir. total is 0 if it cannot be measured.
type disk struct {
	dir         string
	device      uint64
	total, free int64
	fewInodes   bool
}

func measure(dir string) disk {
	d := disk{dir: cmp.Or(dir, os.TempDir())}
	var space unix.Statfs_t
	var file unix.Stat_t
	if at := volume.Nearest(d.dir); unix.Statfs(at, &space) == nil && unix.Stat(at, &file) == nil {
		block := volume.BlockSize(&space)
		d.device, d.total, d.free = uint64(file.Dev), int64(space.Blocks)*block, int64(space.Bavail)*block
		d.fewInodes = space.Files > 0 && space.Ffree < leastInodes
	}
	return d
}

// shares reports that both draw on the same free space. A container's overlay and a btrfs subvolume
// have device numbers of their own, but report the figures of the disk beneath.
func (d disk) shares(other disk) bool {
	const drift = 8 << 20 // written between the two measurements
	return d.device == other.device || d.total == other.total && max(d.free-other.free, other.free-d.free) < drift
}

// reserved is 0 if no protected etcd has data on this disk.
func (d disk) reserved() (most int64) {
	if find := protected.Load(); find != nil {
		for _, e := range (*find)() {
			most = max(most, d.reservedFor(e))
		}
	}
	return most
}

func (d disk) reservedFor(e Etcd) int64 {
	snapDir, walDir := filepath.Join(e.DataDir, "member", "snap"), cmp.Or(e.WALDir, filepath.Join(e.DataDir, "member", "wal"))
	db, err := os.Stat(filepath.Join(snapDir, "db"))
	if e.DataDir == "" || errors.Is(err, fs.ErrNotExist) {
		return 0
	}
	hasDatabase, hasWAL := d.shares(measure(snapDir)), d.shares(measure(walDir))
	if !hasDatabase && !hasWAL {
		return 0
	}
	var database, comingWAL int64
	if hasDatabase && err == nil { // another user may not see its size
		database = db.Size()
	}
	if hasWAL {
		files, _ := os.ReadDir(walDir)
		comingWAL = int64(walFiles-len(files)) * walFile
	}
	return size(d.total, database, comingWAL)
}
