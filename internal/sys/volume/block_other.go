//go:build !linux

package volume

import "golang.org/x/sys/unix"

// BlockSize is the unit of the block counts.
func BlockSize(fs *unix.Statfs_t) int64 { return int64(fs.Bsize) }
