package agents

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// Disks are real directories. Apart from images and mount, the functions here need the machines off.

func (w *world) newDir() string {
	dir := filepath.Join(w.root, fmt.Sprint("disk-", w.nextID()))
	check(os.Mkdir(dir, 0o700))
	return dir
}

// show makes the data directory lead to dir. A crashed agent gets os.DevNull, where nothing can be written.
func (m *machine) show(dir string) {
	next := m.dataDir() + ".next"
	check(os.Symlink(dir, next))
	check(os.Rename(next, m.dataDir()))
}

// wipe replaces the disks with empty ones.
func (w *world) wipe(ms ...*machine) {
	w.loseData("lose the disk: "+names(ms), func() {
		for _, m := range ms {
			m.swapVolume(w.newDir())
		}
	})
}

// swapVolume is called within loseData.
func (m *machine) swapVolume(dir string) {
	check(os.RemoveAll(m.volume))
	m.volume, m.mounted, m.covered, m.typo, m.knowsBetter = dir, dir, nil, "", false
}

// images are copies of disks, by the name of their machine.
type images map[string]string

// image copies the disks at one instant.
func (w *world) image(ms ...*machine) images {
	time.Sleep(time.Nanosecond) // no agent is awake at that instant
	taken := images{}
	w.with(func() {
		w.note(nil, "take disk images: %s", names(ms))
		for _, m := range ms {
			taken[m.name] = w.newDir()
			check(os.CopyFS(taken[m.name], os.DirFS(m.volume)))
			w.imageTimes[taken[m.name]] = time.Now()
		}
	})
	return taken
}

// revert gives each machine a copy of the image of its name, if there is one.
func (w *world) revert(from images, ms ...*machine) {
	w.loseData("boot from an image: "+names(ms), func() {
		for _, m := range ms {
			if image, has := from[m.name]; has {
				m.swapVolume(w.newDir())
				check(os.CopyFS(m.volume, os.DirFS(image)))
				m.revertedAt, w.hasReverted = time.Now(), true
			}
		}
	})
}

// unmount leaves the machines an empty data directory, until mount.
func (w *world) unmount(ms ...*machine) {
	w.change("the volume is not mounted: "+names(ms), func() {
		for _, m := range ms {
			m.mounted, m.knowsBetter = w.newDir(), false
			m.covered = append(m.covered, m.mounted)
		}
	})
}

// mount puts the volumes over the directories in use.
func (w *world) mount(ms ...*machine) {
	w.change("mount: "+names(ms), func() {
		for _, m := range ms {
			if m.mounted = m.volume; m.run.lives() && m.run.began {
				m.show(m.mounted)
			}
		}
	})
}

// asFiles makes the machines' disks copies of files, as a backup tool restores them. Otherwise a
// disk from an image is a copy of the whole device, which no agent can tell from the original.
func (w *world) asFiles(ms ...*machine) {
	w.change("the disks were restored file by file: "+names(ms), func() {
		for _, m := range ms {
			m.fileID = fmt.Sprint("-copy-", w.nextID())
		}
	})
}

// FileID implements agent.VolumeProbe.
func (r *run) FileID(string) string {
	return locked(r.m.w, func() string { return fmt.Sprint("inode", r.m.fileID, r.m.mounted == r.m.volume) })
}

// Volume implements agent.VolumeProbe.
func (r *run) Volume(string) cluster.Volume {
	if locked(r.m.w, r.m.isMistyped) {
		return cluster.Volume{Path: "/typo/etcd", Mount: "/", Inner: "/typo/etcd"}
	}
	if locked(r.m.w, func() bool { return r.m.mounted == r.m.volume }) {
		return cluster.Volume{Path: "/data/etcd", Mount: "/data", Inner: "/etcd"}
	}
	return cluster.Volume{Path: "/data/etcd", Mount: "/", Inner: "/data/etcd"}
}

// Stamp implements agent.VolumeProbe.
func (r *run) Stamp(dir string) cluster.Stamp {
	disk := locked(r.m.w, func() string { return map[string]string{"/data/etcd": r.m.volume, "/typo/etcd": r.m.typo}[dir] })
	stamp, _, _ := etcd.ReadStamp(filepath.Join(disk, "etcd"))
	return stamp
}

// leaveCopy puts the machines' images beneath their mount points. It follows unmount.
func (w *world) leaveCopy(from images, ms ...*machine) {
	w.change("an old copy lies beneath the mount point: "+names(ms), func() {
		for _, m := range ms {
			if image, has := from[m.name]; has {
				check(os.CopyFS(m.mounted, os.DirFS(image)))
			}
		}
	})
}

// mistype restarts the machines with a wrong --data-dir, until correctDataDir.
func (w *world) mistype(ms ...*machine) {
	w.powerOff(ms...)
	w.change("--data-dir is mistyped: "+names(ms), func() {
		for _, m := range ms {
			m.typo = cmp.Or(m.typo, w.newDir())
			m.mounted, m.knowsBetter = m.typo, false
		}
	})
	w.boot(ms...)
}

func (m *machine) isMistyped() bool { return m.mounted == m.typo }

func (w *world) correctDataDir(ms ...*machine) {
	if ms = slices.DeleteFunc(slices.Clone(ms), func(m *machine) bool { return !locked(w, m.isMistyped) }); len(ms) > 0 {
		w.powerOff(ms...)
		w.mount(ms...)
		w.boot(ms...)
	}
}
