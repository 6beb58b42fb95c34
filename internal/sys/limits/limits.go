// Package limits measures how close a process or a file system is to running out of something.
// What cannot be read is left out.
package limits

import (
	"fmt"

	"github.com/dustin/go-humanize"
)

// Resource names something that can run out. The values are metric labels.
type Resource string

// The resources.
const (
	OpenFiles    Resource = "open_files"
	AddressSpace Resource = "address_space"
	FileSize     Resource = "file_size"
	Memory       Resource = "memory"
	Tasks        Resource = "tasks"
	DiskSpace    Resource = "disk_space"
	Inodes       Resource = "inodes"
)

// Resources lists them all.
var Resources = []Resource{OpenFiles, AddressSpace, FileSize, Memory, Tasks, DiskSpace, Inodes}

// Use is how much of a resource is taken.
type Use struct {
	Resource    Resource
	Used, Limit uint64
	// Reserve is the part of Limit that must stay free for normal work.
	Reserve uint64
}

// On a large file system, a fifth is more than etcd can use soon.
const (
	ampleBytes  = 4 << 30
	ampleInodes = 10_000
)

// Low reports that four fifths of the limit are used, not counting the reserve.
func (u Use) Low() bool {
	usable := u.Limit - min(u.Reserve, u.Limit)
	free := usable - min(u.Used, usable)
	if u.Resource == DiskSpace && free >= ampleBytes || u.Resource == Inodes && free >= ampleInodes {
		return false
	}
	return free <= usable/5
}

// String rounds the use down to a twentieth of the limit, so that the text seldom changes.
func (u Use) String() string {
	count := func(n uint64) string { return fmt.Sprint(n) }
	what, size, remedy := "", humanize.IBytes, ""
	switch u.Resource {
	case OpenFiles:
		what, size, remedy = "open files", count, "raise LimitNOFILE or `ulimit -n`, or close client connections"
	case AddressSpace:
		what, remedy = "of address space", "raise LimitAS or `ulimit -v`"
	case FileSize:
		what, remedy = "that a file may have", "raise LimitFSIZE or `ulimit -f`"
	case Memory:
		what, remedy = "of memory", "raise MemoryMax or the container's limit"
	case Tasks:
		what, size, remedy = "threads", count, "raise TasksMax or the container's limit"
	case DiskSpace:
		what, remedy = "of disk space", "free space, or enlarge the file system"
	case Inodes:
		what, size, remedy = "inodes", count, "delete files, or enlarge the file system"
	}
	text := fmt.Sprintf("%d%% of the %s %s", u.Used*20/max(u.Limit, 1)*5, size(u.Limit), what)
	if u.Reserve > 0 {
		text += fmt.Sprintf(", of which %s must stay free", size(u.Reserve))
	}
	return text + ": " + remedy
}
