package etcd

import (
	"context"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/flock"
)

// A file is given back to the disk in parts: a gigabyte at once holds up everybody's
// sync for a tenth of a second and more, those of an etcd on the same disk too. Some
// of that comes seconds later, when the file system tells the disk what is free, so the
// parts are some time apart.
const (
	letGoPart  = 8 << 20
	letGoPause = 100 * time.Millisecond
)

// LetGo gives the room of the old file back, some 80 MB a second, until ctx ends; then
// the rest at once, as a crash does.
func (d Defragmented) LetGo(ctx context.Context) {
	if d.old != nil {
		letGo(ctx, d.old)
		d.old.Close()
	}
}

// letGo gives back, part by part, the room of a file that has lost its name. A file
// that has another name, or that a reader has locked as it does a database, stays as
// it is: the kernel lets it go after the last one has closed it.
func letGo(ctx context.Context, f *os.File) {
	var s unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &s); err != nil || s.Nlink > 0 {
		return
	}
	if flock.File(f, 0) != nil {
		return
	}
	for left := s.Size; left > 0 && ctx.Err() == nil; {
		left = max(0, left-letGoPart)
		if f.Truncate(left) != nil || f.Sync() != nil { // then all at once, at the end
			return
		}
		_ = clock.Sleep(ctx, letGoPause)
	}
}
