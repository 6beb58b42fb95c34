package etcd

import (
	"os"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/sys/limits"
)

const (
	// ReservedFiles is how many file descriptors etcd keeps from its clients.
	ReservedFiles = 150
	// walFile is the size of a WAL file. etcd allocates the next one in advance, and exits if it cannot.
	walFile = 64_000_000
)

// ProcessUses measures the etcd that runs on a data directory against its process limits.
func ProcessUses(pid int, etcdDir string) []limits.Use {
	all := limits.OfProcess(pid, max(databaseSize(etcdDir), walFile))
	for i, u := range all {
		if u.Resource == limits.OpenFiles {
			all[i].Reserve = ReservedFiles
		}
	}
	return all
}

// DiskUses measures the file system of a data directory. It must keep space for the next WAL
// file, and for the copy that a defragmentation or the leader's snapshot makes.
func DiskUses(etcdDir string) []limits.Use {
	all := limits.OfFileSystem(etcdDir)
	for i, u := range all {
		if u.Resource == limits.DiskSpace {
			all[i].Reserve = walFile + databaseSize(etcdDir)
		}
	}
	return all
}

// databaseSize is rounded up to whole WAL files, so that a warning with it seldom changes. It is 0 without a database.
func databaseSize(etcdDir string) uint64 {
	info, err := os.Stat(datadir.ToBackendFileName(etcdDir))
	if err != nil {
		return 0
	}
	return (uint64(info.Size()) + walFile - 1) / walFile * walFile
}
