package limits

import (
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/volume"
)

// OfFileSystem measures the file system that holds dir. Blocks that only root may use do not count.
func OfFileSystem(dir string) []Use {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil {
		return nil
	}
	return ofStatfs(fs)
}

func ofStatfs(fs unix.Statfs_t) (all []Use) {
	if used, block := fs.Blocks-fs.Bfree, uint64(volume.BlockSize(&fs)); fs.Blocks > 0 && fs.Bfree <= fs.Blocks {
		all = append(all, Use{Resource: DiskSpace, Used: used * block, Limit: (used + fs.Bavail) * block})
	}
	if fs.Files > 0 && fs.Ffree <= fs.Files { // without a fixed number, btrfs reports none and CephFS -1 free
		all = append(all, Use{Resource: Inodes, Used: fs.Files - fs.Ffree, Limit: fs.Files})
	}
	return all
}

// OfProcess measures a process against its own limits. largestFile is the size of the largest file that it writes.
func OfProcess(pid int, largestFile uint64) (all []Use) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return nil
	}
	limit, err := p.Limits()
	if err != nil {
		return nil
	}
	add := func(r Resource, used, limit uint64) {
		if limit != math.MaxUint64 {
			all = append(all, Use{Resource: r, Used: used, Limit: limit})
		}
	}
	if files, err := p.FileDescriptorsLen(); err == nil {
		add(OpenFiles, uint64(files), limit.OpenFiles)
	}
	if stat, err := p.Stat(); err == nil {
		add(AddressSpace, uint64(stat.VirtualMemory()), limit.AddressSpace)
	}
	add(FileSize, largestFile, limit.FileSize)
	return all
}

// OfMachine measures the machine's memory. Cached files do not count as used.
func OfMachine() []Use {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return nil
	}
	m, err := fs.Meminfo()
	if err != nil || m.MemTotalBytes == nil || m.MemAvailableBytes == nil {
		return nil
	}
	return []Use{{Resource: Memory, Used: *m.MemTotalBytes - min(*m.MemAvailableBytes, *m.MemTotalBytes), Limit: *m.MemTotalBytes}}
}

// OfControlGroups measures the control groups (version 2) of a process against their limits.
func OfControlGroups(pid int) []Use {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return nil
	}
	groups, _ := p.Cgroups()
	for _, g := range groups {
		if g.HierarchyID == 0 {
			return ofControlGroup("/sys/fs/cgroup", g.Path)
		}
	}
	return nil
}

// ofControlGroup reads a group and its ancestors. Cached files are no use of memory: the kernel drops them first.
func ofControlGroup(root, group string) (all []Use) {
	for group = filepath.Clean("/" + group); ; group = filepath.Dir(group) {
		add := func(r Resource, usedFile, key, limitFile string) {
			limit, limited := number(filepath.Join(root, group, limitFile), "")
			if !limited {
				return
			}
			if used, ok := number(filepath.Join(root, group, usedFile), key); ok {
				all = append(all, Use{Resource: r, Used: used, Limit: limit})
			}
		}
		add(Memory, "memory.stat", "anon ", "memory.max")
		add(Tasks, "pids.current", "", "pids.max")
		if group == "/" {
			return all
		}
	}
}

// number returns the number on the file's first line that begins with key. "max" is none.
func number(path, key string) (uint64, bool) {
	text, _ := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		if value, found := strings.CutPrefix(line, key); found {
			n, err := strconv.ParseUint(strings.TrimSpace(value), 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}
