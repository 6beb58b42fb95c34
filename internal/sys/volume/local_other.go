//go:build !linux

package volume

import "golang.org/x/sys/unix"

func isLocal(fs *unix.Statfs_t) bool { return fs.Flags&unix.MNT_LOCAL != 0 }
