package locate

import (
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// IsUnused reports that the directory has WAL files, and that no etcd runs on them. A running etcd
// locks its newest ones. This only asks for those locks, so it cannot hold up etcd's start.
func IsUnused(walDir string) (unused bool) {
	files, _ := os.ReadDir(walDir)
	for _, f := range slices.Backward(files) {
		if filepath.Ext(f.Name()) != ".wal" {
			continue
		}
		if unused = isUnlocked(filepath.Join(walDir, f.Name())); !unused {
			break
		}
	}
	return unused
}

// isUnlocked is false if that cannot be told.
func isUnlocked(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_RDLCK}
	return unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) == nil && lock.Type == unix.F_UNLCK
}
