package volume

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/quorate/quorate/internal/cluster"
)

func TestVolumeOf(t *testing.T) {
	mounts := []*procfs.MountInfo{{MountPoint: "/", Root: "/"}, {MountPoint: `/my\040data`, Root: "/old"}, {MountPoint: `/my\040data`, Root: "/q"}, {MountPoint: "/my", Root: "/"}}
	for _, want := range []cluster.Volume{
		{Path: "/my data/etcd", Mount: "/my data", Inner: "/q/etcd"},
		{Path: "/my data", Mount: "/my data", Inner: "/q"},
		{Path: "/mystery", Mount: "/", Inner: "/mystery"},
	} {
		if got := volumeOf(want.Path, mounts); got != want {
			t.Errorf("got %+v, want %+v", got, want)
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
