package reserve

import (
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/volume"
)

// Room is the space on a file system.
type Room struct {
	Total    int64 // bytes
	Free     int64 // beyond Reserved; it may be negative
	Reserved int64 // for etcd
	// LacksInodes is how many more must be free for two hours of log, or for a tenth of all if that is less.
	LacksInodes int64
}

// RoomIn measures the file system of dir. Total is 0 if it cannot be measured.
func RoomIn(dir string) Room {
	d := measure(dir)
	room := Room{Total: d.total, Reserved: d.reserved()}
	room.Free = d.free - room.Reserved
	var space unix.Statfs_t
	if unix.Statfs(volume.Nearest(d.dir), &space) == nil && space.Files > 0 {
		wanted := leastInodes + min(space.Files/10, 15_000)
		room.LacksInodes = int64(wanted - min(uint64(space.Ffree), wanted))
	}
	return room
}
