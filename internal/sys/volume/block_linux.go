package volume

import (
	"cmp"

	"golang.org/x/sys/unix"
)

// BlockSize is the unit of the block counts. Bsize is the best size for a transfer, which on virtiofs is 256 times as much.
func BlockSize(fs *unix.Statfs_t) int64 { return cmp.Or(int64(fs.Frsize), int64(fs.Bsize)) }
