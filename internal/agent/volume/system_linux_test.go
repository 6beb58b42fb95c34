package volume

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/volume"
)

func TestVolumeOf(t *testing.T) {
	mounts := []*procfs.MountInfo{{MountPoint: "/", Root: "/"}, {MountPoint: `/my\040data`, Root: "/old"}, {MountPoint: `/my\040data`, Root: "/q"}, {MountPoint: "/my", Root: "/"}}
	for _, want := range []cluster.Volume{
		{Path: "/my data/etcd", Mount: "/my data", Inner: "/q/etcd"},
		{Path: "/my data", Mount: "/my data", Inner: "/q"},
		{Path: "/mystery", Mount: "/", Inner: "/mystery"},
	} {
		if got := volumeOf(want.Path, mounts, true); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestSeparate(t *testing.T) {
	for rootType, want := range map[string]bool{"ext4": true, "overlay": false} {
		mounts := []*procfs.MountInfo{{MountPoint: "/", MajorMinorVer: "8:1", FSType: rootType}, {MountPoint: "/disk", MajorMinorVer: "8:2"}, {MountPoint: "/bound", MajorMinorVer: "8:1"}}
		if disk, bound := volumeOf("/disk", mounts, true), volumeOf("/bound", mounts, true); disk.Separate != want || bound.Separate {
			t.Errorf("on %s: %+v, %+v", rootType, disk, bound)
		}
	}
}

func TestDanglingLink(t *testing.T) {
	dir := volume.Resolve(t.TempDir())
	for link, target := range map[string]string{"absolute": dir + "/volume/q", "relative": "volume/q"} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
		if got := volume.Resolve(filepath.Join(dir, link, "etcd")); got != dir+"/volume/q/etcd" {
			t.Errorf("%s: %s", link, got)
		}
	}
}

func TestSystem(t *testing.T) {
	dir := t.TempDir()
	time.Sleep(20 * time.Millisecond) // the file system's clock is coarse
	other := t.TempDir()
	link := filepath.Join(other, "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	var s system
	if v := s.Volume(filepath.Join(link, "absent")); v.Mount == "" || v != s.Volume(filepath.Join(dir, "absent")) {
		t.Errorf("through a link: %+v", v)
	}
	if id := s.FileID(dir); id == "" || id != s.FileID(link) || id == s.FileID(other) {
		t.Errorf("IDs: %q, %q and %q", id, s.FileID(link), s.FileID(other))
	}
}

// TestMountTables compares where /var/q/etcd lies before and after. A mount is "device root point".
func TestMountTables(t *testing.T) {
	at := func(table string) cluster.Volume {
		var mounts []*procfs.MountInfo
		for line := range strings.SplitSeq(table, ",") {
			f := strings.Fields(line)
			mounts = append(mounts, &procfs.MountInfo{MajorMinorVer: f[0], FSType: f[0], Root: f[1], MountPoint: f[2]})
		}
		return volumeOf("/var/q/etcd", mounts, false)
	}
	const host, container = "sda / /,", "overlay / /, sda /@/c/hosts /etc/hosts,"
	for name, c := range map[string]struct {
		was, now  string
		unmounted bool
	}{
		"a sandbox without the disk":          {host + "sdb / /var/q", host + "sda /var/q /var/q", true},
		"a subvolume over a separate /var":    {host + "sdc / /var, sdb /@q /var/q", host + "sdc / /var, sdc /q /var/q", true},
		"a bind from a missing subvolume":     {host + "sdb /@d /mnt, sdb /@d/q /var/q", host + "sda /mnt/q /var/q", true},
		"the same, below a separate /srv":     {host + "sdc / /srv, sdb /@d /srv/d, sdb /@d/q /var/q", host + "sdc / /srv, sdc /d/q /var/q", true},
		"a container without the subvolume":   {container + "sdb /@d/q /var/q", container + "sda /@/mnt/q /var/q", true},
		"a container without etcd's own disk": {container + "sdb / /var/q/etcd", container + "sdc /d /var/q/etcd", true},
		"the replacement is a subvolume":      {host + "sdb / /var/q", host + "sdc /@q /var/q", false},
		"the replacement is a bind":           {host + "sdb / /var/q", host + "sdc / /mnt, sdc /q /var/q", false},
		"the root is another snapshot":        {"sda /1 /, sda /1/var/q /var/q", "sda /2 /, sda /2/var/q /var/q", false},
		"another directory of that disk":      {host + "sda /q /var/q", host + "sda /new/q /var/q", false},
		"a new container's own tree":          {container + "sda /1/var/q /var/q", container + "sda /2/var/q /var/q", false},
		"the devices have other numbers":      {host + "sdb / /var/q", "sdb / /, sda / /var/q", false},
		"a container's other volume":          {container + "sda /v/1 /var/q", container + "sda /v/2 /var/q", false},
	} {
		if was, now := at(c.was), at(c.now); was.UnmountedAt(now) != c.unmounted {
			t.Errorf("%s: want unmounted=%t from %+v to %+v", name, c.unmounted, was, now)
		}
	}
}
