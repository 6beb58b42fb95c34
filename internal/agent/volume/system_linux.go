package volume

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/volume"
)

type system struct{}

func (system) Volume(dir string) cluster.Volume {
	mounts, err := procfs.GetMounts()
	if err != nil {
		return cluster.Volume{}
	}
	_, err = os.Stat("/run/systemd/container") // under LXC or systemd-nspawn
	return volumeOf(volume.Resolve(dir), mounts, err == nil)
}

// unescape reverses the kernel's quoting in mountinfo.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace

// volumeOf finds the mount that holds a path. contained says that the mounts are known not to be the host's.
func volumeOf(path string, mounts []*procfs.MountInfo, contained bool) cluster.Volume {
	var above []*procfs.MountInfo
	var systemDevice, hostsDevice string
	for _, m := range mounts {
		switch {
		case m.MountPoint == "/etc/hosts": // every container runtime binds it from the host's own disk
			if contained = true; m.FSType != "tmpfs" {
				hostsDevice = m.MajorMinorVer
			}
		case m.MountPoint != "/":
		case m.FSType == "overlay": // a container's root says nothing about the host's
			contained = true
		default:
			systemDevice = m.MajorMinorVer
		}
		if _, holds := below(unescape(m.MountPoint), path); holds {
			above = append(above, m)
		}
	}
	// The deepest mount counts. Of equal ones, the last hides the others.
	slices.SortStableFunc(above, func(a, b *procfs.MountInfo) int { return len(a.MountPoint) - len(b.MountPoint) })
	var v cluster.Volume
	var holder *procfs.MountInfo
	for _, m := range above {
		rest, _ := below(unescape(m.MountPoint), path)
		inner := filepath.Join(unescape(m.Root), rest)
		// A service's sandbox binds each writable directory onto itself, which is no volume.
		if holder == nil || m.MajorMinorVer != holder.MajorMinorVer || inner != v.Inner {
			v, holder = cluster.Volume{Path: path, Mount: unescape(m.MountPoint), Inner: inner}, m
		}
	}
	if holder == nil {
		return v
	}
	systemDevice = cmp.Or(systemDevice, hostsDevice)
	v.Separate = systemDevice != "" && holder.MajorMinorVer != systemDevice
	if !contained {
		v.Source = sourceOf(holder, mounts)
	}
	return v
}

// sourceOf returns another mount point below which all of a mount's files are visible, or else its own.
func sourceOf(bound *procfs.MountInfo, mounts []*procfs.MountInfo) string {
	for _, m := range mounts {
		if _, holds := below(m.Root, bound.Root); holds && m.MajorMinorVer == bound.MajorMinorVer && m.MountPoint != bound.MountPoint {
			return unescape(m.MountPoint)
		}
	}
	return unescape(bound.MountPoint)
}

// below returns a path relative to dir, if it is at or below it.
func below(dir, path string) (rest string, is bool) {
	rest, err := filepath.Rel(dir, path)
	return rest, err == nil && filepath.IsLocal(rest)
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
