package volume

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/cluster"
)

type system struct{}

func (system) Volume(dir string) cluster.Volume {
	mounts, err := procfs.GetMounts()
	if err != nil {
		return cluster.Volume{}
	}
	return volumeOf(withoutLinks(dir), mounts)
}

// withoutLinks resolves the part of a path that exists.
func withoutLinks(path string) string {
	path, _ = filepath.Abs(path)
	if resolved, err := filepath.EvalSymlinks(path); err == nil || path == filepath.Dir(path) {
		return resolved
	}
	return filepath.Join(withoutLinks(filepath.Dir(path)), filepath.Base(path))
}

// unescape reverses the kernel's quoting in mountinfo.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace

// volumeOf finds the deepest mount above a path. Of equal ones, the last hides the others.
func volumeOf(path string, mounts []*procfs.MountInfo) (v cluster.Volume) {
	for _, m := range mounts {
		point := unescape(m.MountPoint)
		if rest, err := filepath.Rel(point, path); err == nil && filepath.IsLocal(rest) && len(point) >= len(v.Mount) {
			v = cluster.Volume{Path: path, Mount: point, Inner: filepath.Join(unescape(m.Root), rest)}
		}
	}
	return v
}

// FileID is the time of creation, which no copy keeps. Where the file system lacks that, it is the
// inode number. A copy of the whole device has the same.
func (system) FileID(path string) string {
	var s unix.Statx_t
	switch {
	case unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &s) != nil:
		return ""
	case s.Mask&unix.STATX_BTIME == 0:
		return fmt.Sprint("inode ", s.Ino)
	}
	return fmt.Sprintf("created %d.%09d", s.Btime.Sec, s.Btime.Nsec)
}
