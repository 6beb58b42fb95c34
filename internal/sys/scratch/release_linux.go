package scratch

import (
	"os"

	"golang.org/x/sys/unix"
)

// Release frees the disk space of n bytes that will not be read again, if the file system can.
func Release(f *os.File, offset, n int64) {
	if raw, err := f.SyscallConn(); err == nil { // unlike Fd, it is safe beside Close
		_ = raw.Control(func(fd uintptr) {
			_ = unix.Fallocate(int(fd), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, n)
		})
	}
}

// InMemory reports that the files in dir take memory.
func InMemory(dir string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(dir, &fs) == nil && fs.Type == unix.TMPFS_MAGIC
}
