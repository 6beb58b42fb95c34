package etcd

import (
	"fmt"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/datadir"
)

const (
	logInMemory = 128 << 20 // bytes of the log that etcd may keep for a member that was away
	leastKept   = 5_000     // entries: what etcd keeps by itself since 3.6; before it was up to 105,000
	unseenKept  = 10_000    // entries of a log that does not tell yet how large they are
	mostKept    = 50_000    // entries, however small
)

// CatchUpEntries is how many entries of its log etcd should keep in memory for a
// member that was away: as many as logInMemory hold, by the file of the log with the
// largest ones. A busy cluster writes etcd's own number, five thousand, within
// seconds, and whoever is away for longer is sent the whole database, which it loads
// while it has clients already. 0: etcd's own number.
func CatchUpEntries(dataDir string) uint64 {
	names, err := segments(datadir.ToWALDir(dataDir))
	if err != nil || len(names) < 2 {
		return unseenKept
	}
	n := uint64(mostKept)
	for i, full := range names[:len(names)-1] {
		info, err := os.Stat(filepath.Join(datadir.ToWALDir(dataDir), full))
		if err != nil || info.Size() == 0 {
			return 0
		}
		var number, first, end uint64
		if _, err := fmt.Sscanf(full+" "+names[i+1], "%016x-%016x.wal %016x-%016x.wal", &number, &first, &number, &end); err != nil || end < first {
			return 0
		}
		n = min(n, (end-first)*logInMemory/uint64(info.Size()))
	}
	if n <= leastKept {
		return 0
	}
	return n
}
