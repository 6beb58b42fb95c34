package reserve

import (
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/volume"
)

// Room is the space on a file system.
type Room struct {
	Total, Free int64 // bytes; Free is beyond etcd's reserve, and may be negative
	HoldsEtcd   bool
	// FewInodes says that less than a tenth of them is free, and too few for two hours of log.
	FewInodes bool
}

// RoomIn measures the file system of dir. Total is 0 if it cannot be measured.
func RoomIn(dir string) Room {
	d := measure(dir)
	reserved := d.reserved()
	var space unix.Statfs_t
	few := unix.Statfs(volume.Nearest(d.dir), &space) == nil && space.Files > 0 && uint64(space.Ffree) < leastInodes+min(space.Files/10, 15_000)
	return Room{Total: d.total, Free: d.free - reserved, HoldsEtcd: reserved > 0, FewInodes: few}
}
