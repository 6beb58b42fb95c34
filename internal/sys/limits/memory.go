package limits

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/prometheus/procfs"
)

// ErrNoMemory is wrapped by the refusals of FitsMemory.
var ErrNoMemory = errors.New("not enough free memory")

// FitsMemory says why need more bytes would crowd out etcd, or returns nil. A tenth of each limit,
// up to 512 MiB, stays free.
func FitsMemory(uses []Use, need uint64) error {
	for _, u := range uses {
		if spare := u.Limit - min(u.Limit, u.Used+min(u.Limit/10, 512<<20)); u.Resource == Memory && spare < need {
			return fmt.Errorf("%w: about %d MiB are needed, and %d of %d MiB can be spared", ErrNoMemory, need>>20, spare>>20, u.Limit>>20)
		}
	}
	return nil
}

// OwnMemory measures every limit on the memory of this process and its children: the machine's, and
// those of its control groups of either version.
func OwnMemory() []Use {
	var groups []procfs.Cgroup
	if self, err := procfs.Self(); err == nil {
		groups, _ = self.Cgroups()
	}
	return append(OfMachine(), memoryOfGroups("/sys/fs/cgroup", groups)...)
}

func memoryOfGroups(root string, groups []procfs.Cgroup) (all []Use) {
	for _, g := range groups {
		switch {
		case g.HierarchyID == 0: // above memory.high, the kernel throttles etcd too
			all = append(all, memoryOfGroup(root, g.Path, "anon ", "shmem ", "memory.max", "memory.high")...)
		case slices.Contains(g.Controllers, "memory"):
			all = append(all, memoryOfGroup(filepath.Join(root, "memory"), g.Path, "total_rss ", "total_shmem ", "memory.limit_in_bytes")...)
		}
	}
	return all
}

// memoryOfGroup reads a group and its ancestors. It counts only what the kernel cannot drop.
func memoryOfGroup(root, group, anonKey, sharedKey string, limitFiles ...string) (all []Use) {
	for group = filepath.Clean("/" + group); ; group = filepath.Dir(group) {
		for _, file := range limitFiles {
			if limit, limited := number(filepath.Join(root, group, file), ""); limited {
				anon, _ := number(filepath.Join(root, group, "memory.stat"), anonKey)
				shared, _ := number(filepath.Join(root, group, "memory.stat"), sharedKey)
				all = append(all, Use{Resource: Memory, Used: anon + shared, Limit: limit})
			}
		}
		if group == "/" {
			return all
		}
	}
}
